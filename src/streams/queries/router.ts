/** Collects a page of a store from the threads and processes that have its partitions, and waits while they move. */
import { ClosedError } from "../../client/errors.js"
import { partitionOfKey } from "../../core/base/murmur2.js"
import { thrownText } from "../../client/thrown-text.js"
import { pause } from "../../core/env/waiting.js"
import { bytesOf } from "../binary.js"
import type { Plan } from "../plan/plan.js"
import type { Endpoint } from "../runtime/options.js"
import type { StreamThread } from "../runtime/thread.js"
import { findStore } from "../stores/queries.js"
import { type FoundStore, followsHash, partitionCountOf, QueryError } from "./local-stores.js"
import { joinPages, type Page, type PageRequest, type Paging, type Read, readPage } from "./pages.js"
import { type Duration, optionMs } from "../../client/options/duration.js"

export interface QueryOptions {
  /** How long a call waits for partitions that are moving or being restored. Default: "10s". */
  readonly timeout?: Duration | undefined
  /** A standby task may answer if the active one cannot. Its entries may be old. */
  readonly standby?: boolean | undefined
  /** With `standby`: how many records of its changelogs the task may lack. Default: 1,000. */
  readonly maxLag?: number | undefined
}

/** Errors: QueryError with QUERY_FAILED if repeating does not help. After other errors the request is repeated. */
export type AskProcess = (endpoint: Endpoint, request: PageRequest, timeoutMs: number) => Promise<Page>

export interface RouterParts {
  readonly plan: Plan
  readonly thread: StreamThread
  askWorkers(request: PageRequest): Promise<Page[]>
  isEnding(): boolean
}

export const queryTimeoutMsDefault = 10_000
const lagMaxDefault = 1_000
const pauseMs = 100
/** Time limit of one request to another process. After it, a standby task or a new owner is asked. */
const attemptMs = 2_000

export const addressOf = ({ host, port }: Endpoint): string => `${host.includes(":") ? `[${host}]` : host}:${port}`

export class Router {
  /** Set if the application has the option `http`. */
  askProcess: AskProcess | undefined

  constructor(private readonly parts: RouterParts) {}

  /** Reads those of the requested partitions that this process has. */
  async readHere(request: PageRequest): Promise<Page> {
    const { plan, thread, askWorkers } = this.parts
    const own = readPage(thread, findStore(plan, request.store), request)
    const pages = [own]
    const rest = request.partitions.filter((partition) => !own.partitions.includes(partition))
    // Two threads can answer for a task that is moving between them. Then the caller asks again.
    for (const page of rest.length === 0 ? [] : await askWorkers({ ...request, partitions: rest }))
      if (!page.partitions.some((each) => pages.some(({ partitions }) => partitions.includes(each)))) pages.push(page)
    return joinPages(pages, request)
  }

  /** Returns a function that pauses, and throws after the time limit of the query. */
  #waiter(found: FoundStore, options: QueryOptions): (problem: string) => Promise<void> {
    const { thread } = this.parts
    const timeoutMs = optionMs("timeout", options.timeout ?? queryTimeoutMsDefault)
    const endMs = thread.env.clock.monotonicMs() + timeoutMs
    return async (problem: string): Promise<void> => {
      if (this.parts.isEnding()) throw new ClosedError("the application")
      const leftMs = endMs - thread.env.clock.monotonicMs()
      if (leftMs <= 0)
        throw new QueryError(
          "STORE_NOT_READY",
          `the store ${found.store.name} has not answered within ${timeoutMs} ms: ${problem}`,
        )
      await pause(thread.env.timers, Math.min(pauseMs, leftMs))
    }
  }

  /** Resolves when keys can be encoded: the start chooses their format. Errors: as `read`. */
  async started(found: FoundStore, options: QueryOptions): Promise<void> {
    const waitToRetry = this.#waiter(found, options)
    while (this.parts.thread.features === undefined) await waitToRetry("the application has not started")
  }

  /** Reads a page of the whole application. Errors: QueryError; ClosedError. */
  async read(found: FoundStore, read: Read, paging: Paging, options: QueryOptions): Promise<Page> {
    const { thread } = this.parts
    const waitToRetry = this.#waiter(found, options)
    let count: number | undefined
    while ((count = partitionCountOf(thread, found)) === undefined) await waitToRetry("the application has not started")
    const all = [...Array(count).keys()]
    const collect = (partitions: number[]) =>
      this.#collect(found, { ...paging, store: found.store.name, read, partitions }, options, waitToRetry)
    const rule = followsHash(found)
    const key = read.kind === "range" ? undefined : read.key
    if (key === undefined || rule === "unknown") return collect(all)
    const usual = partitionOfKey(bytesOf(key), count)
    const page = await collect([usual])
    return page.entries.length > 0 || rule === "always" ? page : collect(all.filter((each) => each !== usual))
  }

  async #collect(
    found: FoundStore,
    request: PageRequest,
    { standby, maxLag = lagMaxDefault }: QueryOptions,
    waitToRetry: (problem: string) => Promise<void>,
  ): Promise<Page> {
    const pages: Page[] = []
    const open = new Set(request.partitions)
    const take = (page: Page): void => {
      pages.push(page)
      for (const partition of page.partitions) open.delete(partition)
    }
    for (;;) {
      const problems: string[] = []
      const failed = new Set<string>()
      for (const lagMax of standby ? [undefined, maxLag] : [undefined]) {
        if (open.size > 0) take(await this.readHere({ ...request, partitions: [...open], lagMax }))
        const asking = this.#owners(found, open, lagMax !== undefined, failed).map(async ({ endpoint, partitions }) => {
          try {
            take(await this.askProcess!(endpoint, { ...request, partitions, lagMax }, attemptMs))
          } catch (error) {
            if (error instanceof QueryError) throw error
            failed.add(addressOf(endpoint))
            problems.push(`${addressOf(endpoint)}: ${thrownText(error)}`)
          }
        })
        await Promise.all(asking)
      }
      if (open.size === 0) return joinPages(pages, request)
      const lacking = `${open.size === 1 ? "partition" : "partitions"} ${[...open].slice(0, 10).join(", ")}`
      const reason =
        this.askProcess === undefined
          ? "To query other processes, give all of them the option http"
          : problems.join("; ") || "Each process needs the option http, and an address that the others can reach"
      await waitToRetry(`no running task was found for ${lacking}. ${reason}`)
    }
  }

  /** Gives each partition to one process. The group lists each thread of a process. */
  #owners({ subtopology }: FoundStore, open: ReadonlySet<number>, usesCopies: boolean, failed: ReadonlySet<string>) {
    const owners = this.askProcess === undefined ? [] : (this.parts.thread.parts?.group.owners ?? [])
    const left = new Set(open)
    const byAddress = new Map<string, { endpoint: Endpoint; partitions: number[] }>()
    for (const role of usesCopies ? (["standby", "active"] as const) : (["active"] as const))
      for (const { endpoint, [role]: tasks } of owners) {
        const address = addressOf(endpoint)
        for (const { subtopology: id, partition } of failed.has(address) ? [] : tasks) {
          if (id !== subtopology?.id || !left.delete(partition)) continue
          if (!byAddress.has(address)) byAddress.set(address, { endpoint, partitions: [] })
          byAddress.get(address)!.partitions.push(partition)
        }
      }
    return [...byAddress.values()]
  }
}
