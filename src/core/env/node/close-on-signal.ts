/** Closes the parts of a program when the process is asked to stop. */
import { constants } from "node:os"
import { Server } from "node:net"
import { setTimeout as sleep } from "node:timers/promises"
import { type ConnectionLimits, ServerConnections } from "./server-connections.js"

const signals = ["SIGINT", "SIGTERM"] as const
/** A terminal sends Ctrl-C to npm and to the program, and npm passes it on. That is not a second signal. */
const repeatedSignalMs = 500
const checkEveryMs = 50

/** Docker kills a process after 10 s, and the parts after a server need some of that time. */
const limitsDefault: ConnectionLimits = { streamsMs: 1_000, requestsMs: 8_000 }

export type Closable = { close(): unknown } | (() => unknown)

const givenParts = new WeakSet<Closable>()
let connections: ServerConnections | undefined

/** Such a part must not react to the signals itself, or it would close before its turn. */
export const isClosedOnSignal = (part: Closable): boolean => givenParts.has(part)

/**
 * At the first SIGINT or SIGTERM, closes the parts one after the other, and calls those that are functions. The process
 * then ends when it has nothing left to do. A second signal ends it at once. If a part fails, its error is printed, the
 * others are closed nevertheless, and the exit code is 1.
 *
 * The running requests of a server get 8 s to finish. Its event streams and WebSockets are closed.
 */
export function closeOnSignal(...parts: readonly Closable[]): void {
  closeOnSignalWithin(limitsDefault, parts)
}

/** `closeOnSignal` with other limits, for tests. */
export function closeOnSignalWithin(limits: ConnectionLimits, parts: readonly Closable[]): void {
  const servers = (connections ??= new ServerConnections(limits))
  for (const part of parts) {
    givenParts.add(part)
    if (part instanceof Server) servers.watch(part.once("listening", () => servers.watch(part)))
  }
  let sinceMs: number | undefined
  const listener = async (signal: (typeof signals)[number]): Promise<void> => {
    if (sinceMs !== undefined) {
      if (performance.now() > sinceMs + repeatedSignalMs) process.exit(128 + constants.signals[signal])
      return
    }
    sinceMs = performance.now()
    for (const part of parts) await closeWithServers(part, servers)
  }
  for (const signal of signals) process.on(signal, listener)
}

/** Closes a part, and waits for the servers that it has stopped: their `close` often returns no promise. */
async function closeWithServers(part: Closable, servers: ServerConnections): Promise<void> {
  let isClosed = false
  const closed = close(part)
    .catch(fail)
    .then(() => {
      isClosed = true
    })
  while (servers.endOverdue() || !isClosed) await Promise.race([sleep(checkEveryMs), ...(isClosed ? [] : [closed])])
}

/** `close` of Node's servers returns no promise, but their disposal does. */
async function close(part: Closable): Promise<unknown> {
  if (!("close" in part)) return part()
  return Symbol.asyncDispose in part ? (part as AsyncDisposable)[Symbol.asyncDispose]() : part.close()
}

function fail(error: unknown): void {
  console.error(error)
  process.exitCode = 1
}
