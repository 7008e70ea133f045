/** The main modules of threads as texts. So a thread needs no file, which a user's bundler would not copy. */
declare module "*/thread-source.cjs" {
  const thread: {
    /** The bundle of `thread-main.ts`. */
    readonly source: string;
    /** The bundle of `cached-thread.ts`. */
    readonly cached: string;
    /** The file of this module. A user's bundler removes or changes it. */
    readonly filename: string | undefined;
  };
  export default thread;
}
