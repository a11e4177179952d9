/** Closes the parts of a program when the process is asked to stop. */
import { constants } from "node:os"
import { Server } from "node:net"
import { setTimeout as sleep } from "node:timers/promises"
import { isInBoundedStop } from "../bounded-stops.js"
import { type Closable, closePart } from "../close-part.js"
import { type ConnectionLimits, ServerConnections } from "./server-connections.js"

const signals = ["SIGINT", "SIGTERM"] as const
/** A terminal sends Ctrl-C to npm and to the program, and npm passes it on. That is not a second signal. */
const repeatedSignalMs = 500
const checkEveryMs = 50
/** After this time, a line says what the stop waits for. */
const noticeMs = 10_000

const sourceCharactersMax = 60

interface Limits extends ConnectionLimits {
  /** For each part. The time of Ottla's own stops and of a server's connections does not count. */
  readonly partMs: number
  /** For the end of the process after a part has hung, which probably keeps it alive. */
  readonly exitMs: number
}

export const limitsOf = (stopMs: number): Limits => ({
  streamsMs: 1_000,
  requestsMs: stopMs,
  partMs: stopMs,
  exitMs: 1_000,
})

export type { Closable }

const givenParts = new WeakSet<Closable>()
let connections: ServerConnections | undefined
/** The calls of `closeOnSignal` that have not closed their parts. The last one ends the process. */
let openCalls = 0
let hasHung = false

/** Such a part must not react to the signals itself, or it would close before its turn. */
export const isClosedOnSignal = (part: Closable): boolean => givenParts.has(part)

/** `closeOnSignal` of the package, which describes it. */
export function closeOnSignalWithin(limits: Limits, parts: readonly Closable[]): void {
  const servers = (connections ??= new ServerConnections(limits))
  servers.allow(limits.requestsMs)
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
      }, noticeMs)
      if (await closeWithin(limits.partMs, part, servers).finally(() => clearTimeout(notice))) continue
      fail(`${name} is not closed after ${limits.partMs} ms. The stop goes on`)
      hasHung = true
    }
    if (--openCalls === 0) await watchEnd(hasHung ? limits.exitMs : noticeMs)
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
  const closed = closePart(part, limitMs)
    .catch(fail)
    .then(() => {
      isClosed = true
    })
  for (;;) {
    const hasConnections = servers.endOverdue()
    if (isClosed && !hasConnections) return true
    if (isOver(hasConnections)) return false
    await Promise.race([sleep(checkEveryMs), ...(isClosed ? [] : [closed])])
  }
}

/** Names what keeps the process alive. Ends it only after a part has hung, because the program may still have work. */
async function watchEnd(limitMs: number): Promise<void> {
  const isOver = countdown(limitMs)
  while (!isOver(false)) await sleep(checkEveryMs, undefined, { ref: false })
  const open = [...new Set(process.getActiveResourcesInfo?.())].join(", ")
  console.error(`closeOnSignal: the process still runs after its last part. Open: ${open}`)
  if (hasHung) process.exit(1)
}

/**
 * Returns a function that says whether the time is over. The time starts again after each wait that has its own limit:
 * a bounded stop, or the connections of a server.
 */
function countdown(limitMs: number): (hasConnections: boolean) => boolean {
  let sinceMs: number | undefined
  return (hasConnections) => {
    sinceMs = hasConnections || isInBoundedStop() ? undefined : (sinceMs ?? performance.now())
    return sinceMs !== undefined && performance.now() - sinceMs >= limitMs
  }
}

function nameOf(part: Closable): string {
  if (typeof part !== "function") return part.constructor?.name ?? "Object"
  return part.name || String(part).replace(/\s+/g, " ").slice(0, sourceCharactersMax)
}

function fail(error: unknown): void {
  console.error(error)
  process.exitCode = 1
}
