/** The API server of the test, and the fields of its objects that the stand-in for the kubelet reads. */
import { get } from "node:http";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";

export const subnet = "192.0.2";
export const hostAddress = "192.0.2.1";
export const apiUrl: string = `https://${hostAddress}:6443`;
export const adminToken = "admin-of-the-test";

export interface Stored {
  metadata: { name: string; uid: string; labels?: Record<string, string>; deletionTimestamp?: string };
  data?: Record<string, string>;
}

export interface Service extends Stored {
  spec: { selector?: Record<string, string>; publishNotReadyAddresses?: boolean };
}

export type Probe =
  { httpGet: { path: string; port: string }; timeoutSeconds: number } | { exec: { command: string[] } };

export type ValueSource = { fieldRef: { fieldPath: string } } | { secretKeyRef: { name: string; key: string } };

export interface Container extends Partial<Record<"startupProbe" | "readinessProbe", Probe>> {
  name: string;
  image: string;
  command?: string[];
  args?: string[];
  env?: { name: string; value?: string; valueFrom?: ValueSource }[];
  envFrom?: { secretRef: { name: string } }[];
  ports?: { name: string; containerPort: number }[];
  volumeMounts: { name: string; mountPath: string; readOnly?: boolean }[];
  resources: { limits: { memory: string } };
  securityContext: { readOnlyRootFilesystem: boolean; capabilities: { drop: string[] } };
}

export interface Volume {
  name: string;
  secret?: { secretName: string; defaultMode: number };
  persistentVolumeClaim?: { claimName: string };
  /** Of the service account. */
  projected?: object;
}

export interface Pod extends Stored {
  spec: {
    containers: [Container];
    volumes: Volume[];
    nodeName?: string;
    subdomain?: string;
    restartPolicy: string;
    serviceAccountName: string;
    terminationGracePeriodSeconds: number;
    securityContext: Record<"runAsUser" | "runAsGroup" | "fsGroup", number>;
  };
}

/** @param path below the namespace `default`. */
async function send(method: string, path: string, body?: object): Promise<Response> {
  const type = method === "PATCH" ? "application/merge-patch+json" : "application/json";
  const response = await fetch(`${apiUrl}/api/v1/namespaces/default/${path}`, {
    method,
    headers: { authorization: `Bearer ${adminToken}`, "content-type": type },
    ...(body && { body: JSON.stringify(body) }),
  });
  if (!response.ok) throw new Error(`${method} ${path}: ${await response.text()}`);
  return response;
}

export async function api<Answer = Stored>(method: string, path: string, body?: object): Promise<Answer> {
  return (await (await send(method, path, body)).json()) as Answer;
}

/** Calls `onChange` for each object of a kind, and then for each change. Resolves when the API server ends the watch. */
export async function watch(kind: string, onChange: (object: Stored, isGone: boolean) => void): Promise<void> {
  const { body } = await send("GET", `${kind}?watch=true`);
  for await (const line of createInterface(Readable.from(body ?? []))) {
    const { type, object } = JSON.parse(line) as { type: string; object: Stored };
    if (type !== "ERROR") onChange(object, type === "DELETED");
  }
}

export function answersOk(url: string, timeout: number): Promise<boolean> {
  return new Promise((resolve) => {
    const request = get(url, { timeout }, (response) => resolve(response.resume().statusCode === 200));
    request.on("timeout", () => request.destroy()).on("error", () => resolve(false));
  });
}
