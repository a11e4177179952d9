/** Locks the state folder of a thread, and deletes the files of tasks that have moved away. */
import { thrownText } from "../../client/thrown-text.js"
import { DiskError, type Env, type Timer } from "../../core/env/env.js"
import { StreamsError } from "../errors.js"

const cleanupIntervalMsMax = 60_000
const cleanupIntervalMsMin = 1_000
const taskName = /^\d+_\d+$/

export function diskFailure(folder: string, error: unknown): StreamsError {
  if (error instanceof StreamsError) return error
  const text = thrownText(error)
  // lmdb reports a write that has stored only a part of its bytes as EIO.
  return /ENOSPC|EDQUOT|EFBIG|No space|quota|too large|Input\/output/i.test(text)
    ? new StreamsError(
        "STATE_DISK_FULL",
        `the disk of the state folder ${folder} is full or cannot be written (${text}). Free space on it or set ` +
          "stateDir to a larger disk, and start again. The changelogs contain what was not written",
        error,
      )
    : new StreamsError(
        "STATE_DISK_FAILED",
        `the state folder ${folder} cannot be used (${text}). Check its permissions and its disk. If you delete ` +
          "it, the stores are restored from their changelogs",
        error,
      )
}

export class StateFolder {
  readonly #users = new Map<string, number>()
  /** The last work on the files of each task. */
  readonly #work = new Map<string, Promise<void>>()
  readonly #unusedSinceMs = new Map<string, number>()
  #timer: Timer | undefined
  #isClosed = false

  private constructor(
    private readonly env: Env,
    readonly path: string,
    private readonly lock: { release(): Promise<void> },
    private readonly cleanupDelayMs: number,
  ) {
    this.#cleanLater()
  }

  static async open(env: Env, path: string, cleanupDelayMs: number): Promise<StateFolder> {
    try {
      await env.disk.makeDirectory(path)
      return new StateFolder(env, path, await env.disk.lock(`${path}/.lock`), cleanupDelayMs)
    } catch (error) {
      if (!(error instanceof DiskError) || !error.code.startsWith("EWOULDBLOCK")) throw diskFailure(path, error)
      throw new StreamsError(
        "STATE_LOCKED",
        `another process uses the state folder ${path} (${error.message}). Give each process its own stateDir`,
        error,
      )
    }
  }

  /** Keeps the files of the task until `release`. Resolves when earlier work on them has finished. */
  async use(task: string): Promise<void> {
    this.#users.set(task, (this.#users.get(task) ?? 0) + 1)
    this.#unusedSinceMs.delete(task)
    await this.#work.get(task)
  }

  /** `closing` must not reject. */
  release(task: string, closing: Promise<unknown>, keeps: boolean): Promise<void> {
    const users = this.#users.get(task)! - 1
    if (users > 0) this.#users.set(task, users)
    else this.#users.delete(task)
    this.#unusedSinceMs.set(task, this.env.clock.monotonicMs())
    return this.#queue(task, closing, keeps)
  }

  /** Size of the files of the tasks that are here. Files that are being replaced or deleted may be left out. */
  async bytes(): Promise<number> {
    const { disk } = this.env
    let bytes = 0
    for (const task of [...this.#users.keys()])
      for (const name of await disk.list(`${this.path}/${task}`).catch(() => []))
        bytes += (await disk.stat(`${this.path}/${task}/${name}`).catch(() => undefined))?.size ?? 0
    return bytes
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#timer?.cancel()
    await Promise.all(this.#work.values())
    await this.lock.release().catch((error: unknown) => this.#warn(error))
  }

  #queue(task: string, first: Promise<unknown> | undefined, keeps: boolean): Promise<void> {
    const work: Promise<void> = Promise.all([this.#work.get(task), first])
      .then(async () => {
        const path = `${this.path}/${task}`
        if (keeps || (await this.env.disk.stat(path)) === undefined) return
        // After a crash, a folder with a part of its files must not be taken for the task.
        if ((await this.env.disk.stat(`${path}.deleted`)) !== undefined) await this.#remove(`${task}.deleted`)
        await this.env.disk.rename(path, `${path}.deleted`)
        await this.env.disk.syncDirectory(this.path)
        await this.#remove(`${task}.deleted`)
      })
      .catch((error: unknown) => this.#warn(error))
      .finally(() => this.#work.get(task) === work && this.#work.delete(task))
    this.#work.set(task, work)
    return work
  }

  #remove(name: string): Promise<void> {
    return this.env.disk.removeDirectory(`${this.path}/${name}`)
  }

  #cleanLater(): void {
    if (this.#isClosed) return
    const delayMs = Math.max(cleanupIntervalMsMin, Math.min(cleanupIntervalMsMax, this.cleanupDelayMs))
    this.#timer = this.env.timers.after(delayMs, () => {
      this.#clean()
        .catch((error: unknown) => this.#warn(error))
        .finally(() => this.#cleanLater())
    })
  }

  async #clean(): Promise<void> {
    for (const name of await this.env.disk.list(this.path)) {
      const task = name.replace(/\.deleted$/, "")
      if (this.#isClosed || !taskName.test(task) || this.#work.has(task)) continue
      if (task !== name) await this.#remove(name)
      else if (!this.#users.has(task)) {
        const nowMs = this.env.clock.monotonicMs()
        if (!this.#unusedSinceMs.has(task)) this.#unusedSinceMs.set(task, nowMs)
        if (nowMs - this.#unusedSinceMs.get(task)! < this.cleanupDelayMs) continue
        this.#unusedSinceMs.delete(task)
        await this.#queue(task, undefined, false)
      }
    }
  }

  #warn(error: unknown): void {
    this.env.log.log("warn", "the state folder was not cleaned up", { folder: this.path, reason: thrownText(error) })
  }
}
