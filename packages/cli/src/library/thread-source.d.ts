/** The bundle of `thread-main.ts` as a text. So the thread needs no file, which a user's bundler would not copy. */
declare module "*/thread-source.cjs" {
  const source: string;
  export default source;
}
