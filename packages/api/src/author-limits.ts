/** The maximum number of revisions in one `AuthorsRequest`. */
export const revisionsPerAuthorsRequestMax = 1000;
