/** Builds objects of Kubernetes, and the command that creates them. */
export const object = (apiVersion: string, kind: string, name: string, fields = {}, metadata = {}) => ({
  ...{ apiVersion, kind, metadata: { name, ...metadata } },
  ...fields,
});
export const apply = (flags: string, ...items: object[]): string =>
  `echo '${JSON.stringify({ apiVersion: "v1", kind: "List", items })}' | kubectl create --validate=false ${flags} -f -`;

export function podsOf(app: string): object {
  const spec = { containers: [{ name: app, image: "none" }], schedulingGates: [{ name: "never" }] };
  return { replicas: 2, selector: { matchLabels: { app } }, template: { metadata: { labels: { app } }, spec } };
}

/** The first version is the stored one. */
export function definitionOf(plural: string, kind: string, names: readonly string[]): object {
  const schema = { openAPIV3Schema: { type: "object" } };
  const versions = names.map((name, at) => ({ name, served: true, storage: at === 0, schema }));
  return object("apiextensions.k8s.io/v1", "CustomResourceDefinition", `${plural}.example.com`, {
    spec: { group: "example.com", scope: "Namespaced", names: { plural, kind }, versions },
  });
}
