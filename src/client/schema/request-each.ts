/** Sends many requests to a schema registry without overloading it. */

const concurrentRequestsMax = 8

/** Like `map`, with a limited number of requests at a time. */
export async function requestEach<T, R>(items: readonly T[], request: (item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = []
  for (let at = 0; at < items.length; at += concurrentRequestsMax)
    results.push(...(await Promise.all(items.slice(at, at + concurrentRequestsMax).map(request))))
  return results
}
