/**
 * Connects to an address, and begins further attempts while none is accepted.
 *
 * The kernel repeats a lost first packet after a second, and then doubles its pauses up to a minute. So an attempt from
 * the time of a fault would still wait long after its end. Earlier attempts go on, because the peer may only be far.
 */
import { type Connection, type Env, NetworkError, type Timer } from "../env/env.js"
import { backoffMs } from "../env/waiting.js"
import type { PeerAddress } from "./peer.js"

/** The time between two attempts. */
const repeatMs = { first: 350, max: 1000 }
/** Attempts at the same time. The first one is never given up for a later one. */
export const attemptsAtOnceMax = 4

export interface Attempts {
  /** The first result of any attempt. Rejects with NetworkError. */
  readonly connection: Promise<Connection>
  /** Ends all attempts, and rejects `connection` if it is not settled. */
  cancel(): void
}

/** The attempts end when the next one is due and `isWanted` returns false. */
export function connectRepeatedly(
  { network, timers }: Pick<Env, "network" | "timers">,
  address: PeerAddress,
  isWanted: () => boolean,
): Attempts {
  const running: AbortController[] = []
  let timer: Timer | undefined
  let cancel!: () => void
  const connection = new Promise<Connection>((resolve, reject) => {
    const end = (winner?: AbortController): void => {
      timer?.cancel()
      for (const each of running.splice(0)) if (each !== winner) each.abort()
    }
    cancel = () => {
      end()
      reject(new NetworkError("ETIMEDOUT", `${address.host}:${address.port} did not accept a connection`))
    }
    const attempt = (number: number): void => {
      if (running.length === attemptsAtOnceMax) running.splice(1, 1)[0]!.abort()
      const own = new AbortController()
      running.push(own)
      timer = timers.after(backoffMs(number, repeatMs.first, repeatMs.max), () =>
        // After a long turn of the event loop, timers run before sockets are read.
        timers.soon(() => {
          if (running.length === 0) return
          if (isWanted()) attempt(number + 1)
          else cancel()
        }),
      )
      network.connect(address, own.signal).then(
        (accepted) => {
          if (own.signal.aborted) return accepted.destroy()
          end(own)
          resolve(accepted)
        },
        (error: unknown) => {
          if (own.signal.aborted) return
          end()
          reject(error)
        },
      )
    }
    attempt(1)
  })
  return { connection, cancel }
}
