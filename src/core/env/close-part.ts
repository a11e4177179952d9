/** Closes one part of a program as `closeOnSignal` does: first its `for await` loops, and then the part. */

export type Closable = { close(): unknown } | (() => unknown)

/**
 * The key of a part's method that lets its loops take no more records. It resolves when their bodies have ended, or
 * after `limitMs`. `close` itself cannot wait for them, because it cannot tell whether a body awaits it.
 */
export const endLoops: unique symbol = Symbol.for("ottla.endLoops")

export interface WithLoops {
  [endLoops](limitMs: number): Promise<void>
}

/** `close` of Node's servers returns no promise, but their disposal does. */
export async function closePart(part: Closable, loopsMsMax: number): Promise<unknown> {
  if (!("close" in part)) return part()
  if (endLoops in part) await (part as WithLoops)[endLoops](loopsMsMax)
  return Symbol.asyncDispose in part ? (part as AsyncDisposable)[Symbol.asyncDispose]() : part.close()
}
