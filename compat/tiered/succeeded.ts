/** Checks the results of admin calls. */

/** The results of an admin call. Errors: the first error among them. */
export function succeeded<T extends { readonly error?: Error | undefined }>(
  results: readonly T[],
): Exclude<T, { error: Error }>[] {
  for (const { error } of results) if (error !== undefined) throw error
  return results as Exclude<T, { error: Error }>[]
}
