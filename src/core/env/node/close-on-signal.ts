/** Closes the parts of a program when the process is asked to stop. */
import { constants } from "node:os"
import { Server } from "node:net"
import { setTimeout as sleep } from "node:timers/promises"
import { isInBoundedStop } from "../bounded-stops.js"
import { type ConnectionLimits, ServerConnections } from "./server-connections.js"

const signals = ["SIGINT", "SIGTERM"] as const
/** A terminal sends Ctrl-C to npm and to the program, and npm passes it on. That is not a second signal. */
const repeatedSignalMs = 500
const checkEveryMs = 50

const sourceCharactersMax = 60

interface Limits extends ConnectionLimits {
  /** For each part, and for the end of the process. The time of Ottla's own stops does not count. */
  readonly partMs: number
  /** For the end of the process after a part has hung, which probably keeps it alive. */
  readonly exitMs: number
}

/** Docker kills a process after 10 s, and the parts after a server need some of that time. */
const limitsDefault: Limits = { streamsMs: 1_000, requestsMs: 8_000, partMs: 10_000, exitMs: 1_000 }

export type Closable = { close(): unknown } | (() => unknown)

const givenParts = new WeakSet<Closable>()
let connections: ServerConnections | undefined
/** The calls of `closeOnSignal` that have not closed their parts. The last one ends the process. */
let openCalls = 0
let hasHung = false

/** Such a part must not react to the signals itself, or it would close before its turn. */
export const isClosedOnSignal = (part: Closable): boolean => givenParts.has(part)

/**
 * At the first SIGINT or SIGTERM, closes the parts one after the other, and calls those that are functions. The process
 * then ends when it has nothing left to do. A second signal ends it at once. If a part fails, its error is printed, the
 * others are closed nevertheless, and the exit code is 1.
 *
 * The running requests of a server get 8 s to finish. Its event streams and WebSockets are closed. A part fails if it
 * needs more than 10 s, not counting the time in which Ottla waits for handlers or sends its last records. Then the
 * process is ended after its last part.
 */
export function closeOnSignal(...parts: readonly Closable[]): void {
  closeOnSignalWithin(limitsDefault, parts)
}

/** `closeOnSignal` with other limits, for tests. */
export function closeOnSignalWithin(limits: Limits, parts: readonly Closable[]): void {
  const servers = (connections ??= new ServerConnections(limits))
  for (const part of parts) {
    givenParts.add(part)
    if (part instanceof Server) servers.watch(part.once("listening", () => servers.watch(part)))
  }
  openCalls++
  let sinceMs: number | undefined
  const listener = async (signal: (typeof signals)[number]): Promise<void> => {
    if (sinceMs !== undefined) {
      if (performance.now() > sinceMs + repeatedSignalMs) process.exit(128 + constants.signals[signal])
      return
    }
    sinceMs = performance.now()
    for (const [index, part] of parts.entries()) {
      const name = `closeOnSignal: part ${index + 1} (${nameOf(part)})`
      const notice = setTimeout(() => {
        if (isInBoundedStop()) console.error(`${name} waits for running handlers, or for brokers to store its records`)
      }, limits.partMs)
      if (await closeWithin(limits.partMs, part, servers).finally(() => clearTimeout(notice))) continue
      fail(`${name} is not closed after ${limits.partMs} ms. The stop goes on`)
      hasHung = true
    }
    if (--openCalls === 0) await watchEnd(hasHung ? limits.exitMs : limits.partMs)
  }
  for (const signal of signals) process.on(signal, listener)
}

/**
 * Closes a part, and waits for the servers that it has stopped: their `close` often returns no promise. False: the part
 * hangs.
 */
async function closeWithin(limitMs: number, part: Closable, servers: ServerConnections): Promise<boolean> {
  const isOver = countdown(limitMs)
  let isClosed = false
  const closed = close(part)
    .catch(fail)
    .then(() => {
      isClosed = true
    })
  while (servers.endOverdue() || !isClosed) {
    if (isOver()) return false
    await Promise.race([sleep(checkEveryMs), ...(isClosed ? [] : [closed])])
  }
  return true
}

/** Names what keeps the process alive. Ends it only after a part has hung, because the program may still have work. */
async function watchEnd(limitMs: number): Promise<void> {
  const isOver = countdown(limitMs)
  while (!isOver()) await sleep(checkEveryMs, undefined, { ref: false })
  const open = [...new Set(process.getActiveResourcesInfo?.())].join(", ")
  console.error(`closeOnSignal: the process still runs after its last part. Open: ${open}`)
  if (hasHung) process.exit(1)
}

/** Returns a function that says whether the time is over. The time starts again after each bounded stop. */
function countdown(limitMs: number): () => boolean {
  let sinceMs: number | undefined
  return () => {
    sinceMs = isInBoundedStop() ? undefined : (sinceMs ?? performance.now())
    return sinceMs !== undefined && performance.now() - sinceMs >= limitMs
  }
}

function nameOf(part: Closable): string {
  if (typeof part !== "function") return part.constructor?.name ?? "Object"
  return part.name || String(part).replace(/\s+/g, " ").slice(0, sourceCharactersMax)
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
