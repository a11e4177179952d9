/**
 * Runs the processes of one group member, one after the other.
 *
 * The processes stall, crash, leave, change their subscriptions, return, or run twice at the same time. At the end of a
 * run these changes stop, but missing members may return.
 */
import type { Env } from "../../../src/core/env/env.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import { ClassicMember } from "./classic-member.js"
import { ConsumerMember } from "./consumer-member.js"
import type { GroupMember } from "./member.js"
import type { GroupsModel } from "./model.js"
import type { GroupOptions } from "./options.js"

export class MemberSlot {
  readonly #random: SeededRandom
  readonly #instanceId: string | null
  #topics: readonly string[]

  /** Names of the topics to which it subscribes. */
  get topics(): readonly string[] {
    return this.#topics
  }

  /** The current process. */
  member: GroupMember | undefined
  isRetired = false

  constructor(
    readonly model: GroupsModel,
    readonly group: GroupOptions,
    readonly index: number,
    readonly envs: () => Env,
  ) {
    this.#random = model.random.fork(`slot ${index} of ${group.name}`)
    this.#instanceId = index < group.staticMembers ? `${group.name}-instance${index}` : null
    this.#topics = this.#choose()
  }

  /** Names of topics. A static member keeps them: as in Kafka, its group would not notice a change during a restart. */
  #choose(): readonly string[] {
    const names = this.group.topics.map((slot) => `topic${slot}`)
    if (this.#instanceId !== null || this.#random.chance(0.6)) return names
    return [this.#random.pick(names)]
  }

  async run(): Promise<void> {
    const { model } = this
    const random = this.#random
    // Most members start immediately, some later.
    await this.#pause(random.chance(0.7) ? random.int(500) : random.int(30_000))
    while (!model.isOver) {
      if (model.isEnding && this.isRetired) return
      const member = this.#newMember()
      this.member = member
      const how = await this.#live(member)
      if (how === "doubled") {
        model.counts.doubles += 1
        void this.#liveOn(member)
        continue
      }
      member.close()
      this.member = undefined
      // Another process has its place and does not belong to this slot: this member fences it in turn.
      if (member.isFenced) continue
      if (model.isEnding && random.chance(0.5)) this.isRetired = true
      if (!this.isRetired)
        await this.#pause(random.chance(0.5) ? random.int(1000) : random.int(2 * this.group.sessionTimeoutMs))
      if (model.isEnding && random.chance(0.5)) this.isRetired = true
    }
    this.member?.close()
  }

  #newMember(): GroupMember {
    const { flavour } = this.group
    const isConsumer = flavour === "consumer" || (flavour === "mixed" && this.#random.chance(0.5))
    const Member = isConsumer ? ConsumerMember : ClassicMember
    return new Member(this.model, this.group, this.envs(), { instanceId: this.#instanceId, topics: this.#topics })
  }

  #pause(ms: number): Promise<void> {
    return this.model.pause(this.envs(), ms)
  }

  /** Runs until the process has ended, or a second one is started beside it. */
  async #live(member: GroupMember): Promise<"over" | "doubled"> {
    const { model } = this
    const random = this.#random
    const { churnChance, doubleChance } = model.options
    while (!model.isOver) {
      await member.step()
      if (member.isFenced) {
        // At the end only one process of the instance runs: the latest one.
        await this.#pause(random.int(2000))
        return "over"
      }
      await model.pause(member.env, random.int(member.paceMs))
      if (model.isEnding || !random.chance(churnChance)) continue
      // With the consumer protocol, the second process would wait until the first has left.
      const mayDouble = this.#instanceId !== null && model.isClassicOnly(this.group)
      if (mayDouble && random.chance(doubleChance)) return "doubled"
      if (!(await this.#happen(member))) return "over"
    }
    return "over"
  }

  /** False: the process has ended. */
  async #happen(member: GroupMember): Promise<boolean> {
    const { model, group } = this
    const random = this.#random
    switch (random.int(5)) {
      case 0:
        model.counts.crashes += 1
        return false
      case 1:
        await member.leave()
        return false
      case 2:
        if (this.#instanceId !== null) return true
        this.#topics = this.#choose()
        member.resubscribe(this.#topics)
        return true
      default:
        model.counts.stalls += 1
        await model.pause(member.env, random.int(3 * group.sessionTimeoutMs))
        // The process continues as if nothing had happened.
        if (random.chance(0.5)) await member.commit()
        return true
    }
  }

  /**
   * Runs the first process until it notices that another one has replaced it, or the member is retired. It is never
   * replaced if the second process ends before the broker has answered it.
   */
  async #liveOn(member: GroupMember): Promise<void> {
    const { model } = this
    while (!model.isOver && !member.isFenced && !this.isRetired) {
      await model.pause(member.env, this.#random.int(member.paceMs))
      if (!member.isFenced) await member.step()
    }
    member.close()
  }
}
