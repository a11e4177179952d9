/**
 * Converts a generator to the body of a response. It runs only as fast as the client reads, and ends when the client
 * disconnects.
 */
import type { Buffer } from "node:buffer"
import type { StreamShare } from "./stream-memory.js"

/** Headers of a response that is sent piece by piece. Proxies must neither buffer nor compress it. */
export const streamHeaders = { "cache-control": "no-store, no-transform", "x-accel-buffering": "no" } as const

/**
 * `gone` is called once, when the stream has ended or the client has disconnected, before the generator's own
 * `finally`. With a `share`, no piece is made ahead, so the request for one shows that the last one was taken.
 */
export function streamOf(
  source: AsyncGenerator<Buffer>,
  gone: () => void = () => {},
  share?: StreamShare,
): ReadableStream<Uint8Array> {
  let isOver = false
  const end = () => {
    if (isOver) return
    isOver = true
    share?.close()
    gone()
  }
  const cancel = () => {
    end()
    source.return(undefined).catch(() => {})
  }
  return new ReadableStream<Uint8Array>(
    {
      async pull(controller) {
        share?.taken()
        try {
          const { done, value } = await source.next()
          if (done !== true) {
            if (isOver) return
            share?.offered(value, () => {
              cancel()
              controller.close()
            })
            controller.enqueue(value)
            return
          }
          end()
          controller.close()
        } catch (error) {
          end()
          controller.error(error)
        }
      },
      cancel,
    },
    { highWaterMark: share === undefined ? 1 : 0 },
  )
}
