/**
 * Converts a generator to the body of a response. It runs only as fast as the client reads, and ends when the client
 * disconnects.
 */
import type { Buffer } from "node:buffer"

/** Headers of a response that is sent piece by piece. Proxies must neither buffer nor compress it. */
export const streamHeaders = { "cache-control": "no-store, no-transform", "x-accel-buffering": "no" } as const

/**
 * `gone` is called once, when the stream has ended or the client has disconnected, before the generator's own
 * `finally`.
 */
export function streamOf(source: AsyncGenerator<Buffer>, gone: () => void = () => {}): ReadableStream<Uint8Array> {
  let isOver = false
  const end = () => {
    if (isOver) return
    isOver = true
    gone()
  }
  return new ReadableStream<Uint8Array>(
    {
      async pull(controller) {
        try {
          const { done, value } = await source.next()
          if (done !== true) {
            if (!isOver) controller.enqueue(value)
            return
          }
          end()
          controller.close()
        } catch (error) {
          end()
          controller.error(error)
        }
      },
      cancel() {
        end()
        source.return(undefined).catch(() => {})
      },
    },
    { highWaterMark: 1 },
  )
}
