/**
 * Finds the jobs of waiters in the outbox. A store has one statement of each kind at a time, and the questions that
 * come meanwhile share the next one.
 */
import type { Env } from "../../core/env/env.js"
import { inBackground } from "../background.js"
import type { JobOutbox, UnsentJob } from "../queue/outbox-check.js"
import type { KeyedRow, RelayTables } from "./relay-tables.js"

const questionsPerStatementMax = 1000

class SharedStatement<Question, Answer> {
  readonly #waiting: (PromiseWithResolvers<Answer> & { question: Question })[] = []
  #isRunning = false

  /** `run` returns the answers in the order of the questions. */
  constructor(
    private readonly env: Env,
    private readonly run: (questions: Question[]) => Promise<Answer[]>,
  ) {}

  /** The statement begins after this call. */
  ask(question: Question): Promise<Answer> {
    const call = { ...Promise.withResolvers<Answer>(), question }
    this.#waiting.push(call)
    if (!this.#isRunning) inBackground(this.env, "looking for jobs in an outbox", this.#runAll())
    return call.promise
  }

  async #runAll(): Promise<void> {
    this.#isRunning = true
    while (this.#waiting.length > 0) {
      const calls = this.#waiting.splice(0, questionsPerStatementMax)
      try {
        const answers = await this.run(calls.map(({ question }) => question))
        for (const [at, { resolve }] of calls.entries()) resolve(answers[at]!)
      } catch (error) {
        for (const { reject } of [...calls, ...this.#waiting.splice(0)]) reject(error)
      }
    }
    this.#isRunning = false
  }
}

export class UnsentJobs implements JobOutbox {
  isUsed = false
  readonly #newest: SharedStatement<{ topic: string; key: Uint8Array }, KeyedRow | undefined>
  readonly #isDeleted: SharedStatement<string, boolean>

  /** `database`: as the program has given it. */
  constructor(
    env: Env,
    readonly database: object,
    readonly schema: string | undefined,
    tables: RelayTables,
  ) {
    this.#newest = new SharedStatement(env, (wanted) => tables.newestJobs(wanted))
    this.#isDeleted = new SharedStatement(env, async (ids) => {
      const left = new Set(await tables.idsAmong(ids))
      return ids.map((id) => !left.has(id))
    })
  }

  /** A pool of `pg` has `ending`, and PGlite `closed`. */
  get isClosed(): boolean {
    return ["ending", "closed"].some((name) => Reflect.get(this.database, name) === true)
  }

  /** The relay sends the rows of a topic in the order of their ids, and deletes them after their commit. */
  async newestOf(topic: string, key: Uint8Array): Promise<UnsentJob | undefined> {
    const row = await this.#newest.ask({ topic, key })
    return row && { notBeforeMs: row.notBeforeMs, isSent: () => this.#isDeleted.ask(row.id) }
  }
}
