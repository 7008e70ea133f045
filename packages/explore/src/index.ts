export { exploreCommand } from "./command.ts";
export type { Scope } from "./model/scope.ts";
export { scopeNamed, scopes } from "./scopes.ts";
export { FieldKeeper, InputKeeper } from "./search/keepers.ts";
export { searchScope } from "./search/search.ts";
export { ClusterSteps } from "./search/steps.ts";
export { replayStory, clusterStepText } from "./search/story.ts";
