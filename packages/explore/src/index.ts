export { exploreCommand } from "./command.ts";
export { scopeNamed, scopes } from "./scopes.ts";
export { FieldKeeper, InputKeeper } from "./search/keepers.ts";
export { searchScope } from "./search/search.ts";
export { ClusterSteps } from "./search/steps.ts";
export { clusterStepText, replayStory } from "./search/story.ts";
