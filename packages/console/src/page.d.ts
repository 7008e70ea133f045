/** The bundle of `packages/console/page`, which the build puts in place of this import. */
declare module "*/console-page.js" {
  export const script: string;
  export const style: string;
}
