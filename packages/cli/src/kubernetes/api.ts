/** Reads and writes objects in the namespace of this pod, with its service account. */
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import { text } from "node:stream/consumers";
import { errorText, utf8Decode } from "@quorate/base";
import { CommandError, Exit, type Io } from "../io.ts";

const groups = {
  secrets: "/api/v1",
  configmaps: "/api/v1",
  pods: "/api/v1",
  statefulsets: "/apis/apps/v1",
  jobs: "/apis/batch/v1",
} as const;
type Kind = keyof typeof groups;

export type LabelsAndAnnotations = Partial<
  Readonly<Record<"labels" | "annotations", Readonly<Record<string, string>>>>
>;

/** The fields that the jobs use. The data of a Secret is in base64. */
export interface KubernetesObject {
  readonly metadata: LabelsAndAnnotations & {
    readonly name: string;
    readonly generation?: number;
    readonly deletionTimestamp?: string;
  };
  readonly data?: Readonly<Record<string, string>>;
  readonly spec?: {
    readonly replicas: number;
    readonly template: {
      readonly metadata: LabelsAndAnnotations;
      readonly spec: { readonly containers: readonly { readonly name: string }[] };
    };
  };
  readonly status?: {
    readonly phase?: string;
    readonly podIP?: string;
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
  };
}

export const hasCondition = (object: KubernetesObject | undefined, wanted: "Ready" | "Complete" | "Failed"): boolean =>
  object?.status?.conditions?.some(({ type, status }) => type === wanted && status === "True") ?? false;

/** Each method throws a `CommandError` if the API server refuses or does not answer. */
export interface KubernetesApi {
  get(kind: Kind, name: string): Promise<KubernetesObject | undefined>;
  /** @param label as `NAME=VALUE`. */
  list(kind: Kind, label: string): Promise<readonly KubernetesObject[]>;
  /** Fails if the object exists. */
  create(kind: Kind, object: KubernetesObject): Promise<unknown>;
  replace(kind: Kind, object: KubernetesObject): Promise<unknown>;
  delete(kind: Kind, name: string): Promise<unknown>;
}

const accountFolder = "/var/run/secrets/kubernetes.io/serviceaccount";
const timeoutMs = 30_000;

export function openKubernetes(io: Io): KubernetesApi {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = io.variables;
  if (host === undefined)
    throw new CommandError(Exit.error, "this command runs only in a pod", "The Helm chart in deploy/chart starts it.");
  const account = (name: string): string => utf8Decode(io.readFile(`${accountFolder}/${name}`)).trim();
  const call = async <Answer>(method: string, kind: Kind, rest: string, body?: object): Promise<Answer | undefined> => {
    try {
      // The CA of a cluster may be an intermediate one.
      const trust = { ca: account("ca.crt"), allowPartialTrustChain: true };
      const sent = request({
        host,
        port,
        method,
        path: `${groups[kind]}/namespaces/${account("namespace")}/${kind}${rest}`,
        ...trust,
        headers: { authorization: `Bearer ${account("token")}`, "content-type": "application/json" },
        agent: false,
        signal: AbortSignal.timeout(timeoutMs),
      });
      const [response] = (await once(sent.end(JSON.stringify(body)), "response")) as [IncomingMessage];
      const answer = await text(response);
      if (method === "GET" && response.statusCode === 404) return undefined;
      if ((response.statusCode ?? 0) >= 300) throw new Error(`status ${response.statusCode}: ${answer.trim()}`);
      return JSON.parse(answer) as Answer;
    } catch (error) {
      throw new CommandError(Exit.error, `Kubernetes: ${method} ${kind}${rest}: ${errorText(error)}`);
    }
  };
  return {
    get: (kind, name) => call("GET", kind, `/${name}`),
    list: async (kind, label) =>
      (await call<{ items: KubernetesObject[] }>("GET", kind, `?labelSelector=${encodeURIComponent(label)}`))?.items ??
      [],
    create: (kind, object) => call("POST", kind, "", object),
    replace: (kind, object) => call("PUT", kind, `/${object.metadata.name}`, object),
    delete: (kind, name) => call("DELETE", kind, `/${name}?propagationPolicy=Background`),
  };
}
