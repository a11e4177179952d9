/** Combines the questions of many partitions into few requests: one is in progress, and the next takes all others. */
import type { Timers } from "../../../core/env/env.js"

/** Bounds a request, and a decision of the controller. */
export const questionsPerRoundMax = 2000

interface Asked<Question, Answer> {
  readonly question: Question
  resolve(answer: Answer): void
  reject(error: unknown): void
}

export class Rounds<Question, Answer> {
  readonly #waiting: Asked<Question, Answer>[] = []
  #isRunning = false

  /** `send` returns the answers in the order of the questions. `pauseMs` is the time between two rounds. */
  constructor(
    private readonly timers: Timers,
    private readonly send: (questions: readonly Question[]) => Promise<readonly Answer[]>,
    private readonly pauseMs: () => number = () => 0,
  ) {}

  /** The answer is from a request that is sent after this call. Rejects with the error of `send`. */
  ask(question: Question): Promise<Answer> {
    if (!this.#isRunning) this.#runAfter(0)
    return new Promise((resolve, reject) => this.#waiting.push({ question, resolve, reject }))
  }

  #runAfter(delayMs: number): void {
    this.#isRunning = true
    this.timers.after(delayMs, () => void this.#run())
  }

  async #run(): Promise<void> {
    const round = this.#waiting.splice(0, questionsPerRoundMax)
    this.#isRunning = round.length > 0
    if (round.length === 0) return
    try {
      const answers = await this.send(round.map(({ question }) => question))
      for (const [index, { resolve }] of round.entries()) resolve(answers[index]!)
    } catch (error) {
      for (const { reject } of round) reject(error)
    }
    this.#runAfter(this.pauseMs())
  }
}
