import { type Endpoint, EndpointError, parseEndpoint } from "@quorate/client";

/** Leaves out the texts that are no endpoints. */
export const validEndpoints = (texts: readonly string[]): Endpoint[] =>
  texts.flatMap((text) => {
    try {
      return parseEndpoint(text);
    } catch (error) {
      if (!(error instanceof EndpointError)) throw error;
      return [];
    }
  });
