/**
 * Saves this node's epoch and vote in `quorum-state`, and holds back messages that depend on them until they are on the
 * disk.
 *
 * One write is in progress at a time. If the vote changes meanwhile, the newest one is written next.
 */
import type { Env } from "../../core/env/env.js"
import { pause } from "../../core/env/waiting.js"
import { RareWarning } from "../../core/observe/rare-warning.js"
import { replaceFile } from "../storage/files/checkpoint-files.js"
import { isShortage } from "../storage/files/resource-errors.js"
import type { RaftCore } from "./core.js"
import type { ElectionState } from "./election-state.js"
import { formatQuorumState, quorumStateFile } from "./quorum-state.js"
import type { RaftLog } from "./raft-log.js"

/** Pause before a vote is written again after the disk was full. */
const retryMs = 1000

export interface VoteFileParts {
  readonly env: Env
  readonly core: RaftCore
  readonly log: RaftLog
  /** Carries out what the core decides after a vote is saved. */
  readonly perform: () => void
  readonly onDiskFull: () => void
  readonly onFailed: (error: unknown) => void
}

export class VoteFile {
  #unwritten: ElectionState | undefined
  #isWriting = false
  #isStopped = false
  /** Called when the newest vote is on the disk. */
  #waiting: (() => void)[] = []

  constructor(
    private readonly parts: VoteFileParts,
    /** The newest vote: written, or being written. */
    private election: ElectionState,
  ) {}

  save(election: ElectionState): void {
    this.election = election
    this.#unwritten = election
    if (!this.#isWriting) void this.#write()
  }

  /** Writes the same vote again, because the voters that the file also names have changed. */
  saveAgain(): void {
    this.save(this.election)
  }

  /** Calls `action` when the newest vote is on the disk. */
  afterSaved(action: () => void): void {
    this.#waiting.push(action)
  }

  /** Resolves when the epoch and vote that this node has reported so far are on the disk. */
  saved(): Promise<void> {
    if (!this.parts.core.mustPersist) return Promise.resolve()
    return new Promise((resolve) => this.#waiting.push(resolve))
  }

  /** Starts no further write. */
  stop(): void {
    this.#isStopped = true
  }

  async #write(): Promise<void> {
    const { env, core, log, perform } = this.parts
    this.#isWriting = true
    const warning = new RareWarning(env, "this node's vote cannot be saved", "error")
    while (this.#unwritten !== undefined && !this.#isStopped) {
      const election = this.#unwritten
      const dataVersion = log.history.latest.kraftVersion > 0 ? 1 : 0
      const text = formatQuorumState({ election, dataVersion }, core.voters.ids)
      try {
        await log.writing(() => replaceFile(env.disk, log.path, quorumStateFile, Buffer.from(text)))
      } catch (error) {
        if (!isShortage(error)) {
          this.parts.onFailed(error)
          break
        }
        warning.log({ error: error.message })
        this.parts.onDiskFull()
        await pause(env.timers, retryMs)
        continue
      }
      if (this.#unwritten === election) this.#unwritten = undefined
      core.onPersisted(election, env.clock.monotonicMs())
      if (!core.mustPersist) for (const action of this.#waiting.splice(0)) action()
      perform()
    }
    this.#isWriting = false
  }
}
