/** Tells whether a URL leads each caller to its own machine. */
export const isLoopbackUrl = (url: string): boolean =>
  /^https?:\/\/(127\.[\d.]+|localhost|0\.0\.0\.0|\[::1?\]):/.test(url);
