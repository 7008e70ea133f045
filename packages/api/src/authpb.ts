// A namespace of this module, unlike one of the generated module, is bundled only together with `protocol`.
export * from "./gen/auth.gen.ts";
