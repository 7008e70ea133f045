/**
 * Keeps another store with the same IDs out of an observation.
 *
 * Suppose that m1 is called through a port mapping, and that its advertised URL leads this machine to another store with
 * default flags. Two processes then answer with the ID of m1, but the cluster of the user is not split.
 */
import { type EndpointView, startOf } from "./prober.ts";

function isTwinOf(one: EndpointView, other: EndpointView): boolean {
  const starts = [startOf(one), startOf(other)];
  const hasSameIds = one.id !== undefined && one.id === other.id && one.clusterId === other.clusterId;
  return hasSameIds && !starts.includes(undefined) && starts[0] !== starts[1];
}

const disowned = ({ endpoint }: EndpointView): EndpointView => ({
  endpoint,
  error: "another store with the same IDs answers",
  isDenied: false,
  id: undefined,
  clusterId: undefined,
  status: undefined,
  members: undefined,
  health: undefined,
  canRead: false,
  isReadDenied: false,
  metrics: undefined,
  args: [],
  certificate: undefined,
  clockAheadMs: undefined,
});

/** Returns the views of the learnt addresses. If one leads to the twin of a given endpoint, none counts for its cluster. */
export function withoutTwins(given: readonly EndpointView[], learnt: readonly EndpointView[]): EndpointView[] {
  const twin = learnt.find((view) => given.some((one) => isTwinOf(one, view)));
  return learnt.map((view) => (twin !== undefined && view.clusterId === twin.clusterId ? disowned(view) : view));
}
