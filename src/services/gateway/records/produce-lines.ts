/**
 * Stores records from lines (application/x-ndjson) while they arrive, and responds with one line for each.
 *
 * An invalid line gets a problem, and the following lines are stored. Lines are read even if the client does not read
 * responses yet, because many programs send everything first.
 */
import { Buffer } from "node:buffer"
import type { Env, Timer } from "../../../core/env/env.js"
import { type Deferred, deferred } from "../../../core/env/waiting.js"
import { partialStatus } from "../partial-failure.js"
import { chunksOf } from "../../../core/http/request-body.js"
import { LineAnswers, type LineResult } from "./line-answers.js"
import { readRecord, type RecordInput, recordWithIdSchema } from "./payload.js"
import { badField, Problem } from "../../../core/http/problem.js"
import { check } from "../../../core/http/route.js"
import { type Place, resultOf } from "./produce-results.js"
import type { Services } from "../services.js"
import { streamHeaders, streamOf } from "../../../core/http/streams.js"

/** Lines whose result is not known yet. */
export const linesInFlightMax = 2_000
/**
 * A request ends after this time without a line, or without a read response while too many wait. An empty line keeps it
 * open.
 */
export const linesIdleMs = 900_000

export interface LineStore {
  /** For the response, before any line is stored. */
  readonly headers?: Readonly<Record<string, string>>
  /** No line is read until one has its result. */
  readonly isFull?: boolean
  store(record: RecordInput, index: number, line: Buffer): Promise<Place>
  end?(): void
}

interface Pending extends LineResult {
  readonly settled: Promise<void>
  isSettled: boolean
  stored: Place | undefined
  error: unknown
}

/**
 * The sender of a body with a known length waits for no result. So the response begins after its last line, with a
 * status that tells of failures, unless the results do not fit into memory.
 */
export async function storeLines(services: Services, request: Request, store: LineStore): Promise<Response> {
  const { occupancy } = services
  const answers = new LineAnswers((lines) => occupancy.addUnreadLines(lines))
  const leaving = new AbortController()
  const { headers } = store
  const leave = (): void => {
    leaving.abort()
    answers.drop()
  }
  const mustRespond = deferred()
  void storeAll(services, request, { store, answers, leaving, mustRespond }).finally(services.hold())
  if (request.headers.has("content-length")) {
    request.signal.addEventListener("abort", leave)
    await mustRespond.promise
  }
  return new Response(streamOf(textsOf(answers), leave), {
    status: answers.hasFailure ? partialStatus : 200,
    headers: {
      "content-type": "application/x-ndjson",
      ...streamHeaders,
      ...headers,
    },
  })
}

async function* textsOf(answers: LineAnswers): AsyncGenerator<Buffer> {
  for (let text = await answers.take(lineOf); text !== undefined; text = await answers.take(lineOf))
    yield Buffer.from(text)
}

interface Work {
  readonly store: LineStore
  readonly answers: LineAnswers
  /** Aborted when the client has disconnected or is silent for too long. */
  readonly leaving: AbortController
  /** Resolved when all lines have their results, or when no more can be read until some results are taken. */
  readonly mustRespond: Deferred
}

/** Never rejects: an error becomes the response to the last line. */
async function storeAll(
  { env, occupancy, bodyBytesMax }: Services,
  request: Request,
  { store, answers, leaving, mustRespond }: Work,
): Promise<void> {
  const pending: Pending[] = []
  const idle = new IdleTimer(env, linesIdleMs, () => leaving.abort())
  const lines = linesOf(request, bodyBytesMax, leaving.signal)
  const settle = () => {
    while (pending[0]?.isSettled === true) answers.add(pending.shift()!)
  }
  let count = 0
  try {
    let next: Promise<IteratorResult<Buffer, void>> | undefined = lines.next()
    while (next !== undefined || pending.length > 0) {
      const [first] = pending
      const hasRoom = pending.length < linesInFlightMax && store.isFull !== true
      if (next !== undefined && hasRoom && occupancy.hasRoomForLines) {
        const line: IteratorResult<Buffer, void> | void = await (first === undefined
          ? next
          : Promise.race([next, first.settled]))
        if (line?.done === true) next = undefined
        else if (line !== undefined) {
          idle.touch()
          pending.push(begin(line.value!, count++, store))
          next = lines.next()
        }
      } else if (first !== undefined) await first.settled
      else {
        mustRespond.resolve()
        await answers.taken()
        idle.touch()
        if (leaving.signal.aborted) break
      }
      settle()
    }
    if (idle.isOver) throw tooLongSilent()
  } catch (error) {
    // The body ends here, because the connection broke or a line is too long. Responses to earlier lines come first.
    await Promise.all(pending.map(({ settled }) => settled))
    settle()
    answers.add({ id: undefined, stored: undefined, error })
  } finally {
    idle.stop()
    answers.end()
    mustRespond.resolve()
    store.end?.()
    await lines.return(undefined)
  }
}

const tooLongSilent = (): Problem =>
  new Problem({
    status: 408,
    slug: "too-slow",
    title: "The request takes too long",
    field: "body",
    detail: `no line has arrived for ${linesIdleMs / 60_000} minutes`,
    remedy: "send the rest in a new request; an empty line keeps a request open",
  })

/** Compares times instead of setting a timer again for each line. */
class IdleTimer {
  isOver = false
  #lastMs: number
  #timer: Timer

  constructor(
    private readonly env: Env,
    private readonly idleMs: number,
    private readonly over: () => void,
  ) {
    this.#lastMs = env.clock.monotonicMs()
    this.#timer = this.#after(idleMs)
  }

  #after(ms: number): Timer {
    return this.env.timers.after(ms, () => {
      const leftMs = this.#lastMs + this.idleMs - this.env.clock.monotonicMs()
      if (leftMs > 0) this.#timer = this.#after(leftMs)
      else {
        this.isOver = true
        this.over()
      }
    })
  }

  touch(): void {
    this.#lastMs = this.env.clock.monotonicMs()
  }

  stop(): void {
    this.#timer.cancel()
  }
}

function begin(line: Buffer, index: number, store: LineStore): Pending {
  let id: string | undefined
  try {
    const record = check(recordWithIdSchema, readRecord(line, "line"), "line")
    id = record.id
    const storing = store.store(record, index, line)
    const pending: Pending = { id, isSettled: false, settled: Promise.resolve(), stored: undefined, error: undefined }
    const settled = storing.then(
      (stored) => {
        pending.isSettled = true
        pending.stored = stored
      },
      (error: unknown) => {
        pending.isSettled = true
        pending.error = error
      },
    )
    return Object.assign(pending, { settled })
  } catch (error) {
    return { id, settled: Promise.resolve(), isSettled: true, stored: undefined, error }
  }
}

const lineOf = (index: number, { id, stored, error }: LineResult): string =>
  `${JSON.stringify(resultOf(index, id, stored, error))}\n`

const newline = 0x0a

/** Lines that are not empty, until `signal` aborts. Errors: Problem for a line that is longer than `lineBytesMax`. */
async function* linesOf(request: Request, lineBytesMax: number, signal: AbortSignal): AsyncGenerator<Buffer> {
  let rest: Buffer = Buffer.alloc(0)
  for await (const chunk of chunksOf(request, signal)) {
    let bytes: Buffer = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.byteLength)
    if (rest.length > 0) bytes = Buffer.concat([rest, bytes])
    let start = 0
    for (let end = bytes.indexOf(newline); end >= 0; end = bytes.indexOf(newline, start)) {
      if (!isBlank(bytes, start, end)) yield bytes.subarray(start, end)
      start = end + 1
    }
    rest = bytes.subarray(start)
    if (rest.length > lineBytesMax)
      throw badField("line", `a line has more than ${lineBytesMax} bytes`, "send one record per line")
  }
  // An incomplete line of a disconnected client is ignored.
  if (!signal.aborted && !isBlank(rest, 0, rest.length)) yield rest
}

function isBlank(bytes: Buffer, start: number, end: number): boolean {
  for (let at = start; at < end; at++) if (bytes[at]! > 0x20) return false
  return true
}
