/**
 * Faults for the replicas of one partition: its leader is cut off from one follower or from all nodes, one leader after
 * the other stops, all replicas but one stop, or all stop and the first one returns with an empty disk.
 *
 * Chooses the machines, the order and the pauses; `faults.ts` carries out the steps. Before a fault that the topic's
 * policy does not cover, the model is informed.
 */
import type { SeededRandom } from "../../../src/core/sim/random.js"
import type { World } from "../../../src/core/sim/world.js"
import type { ClusterModel } from "./model.js"
import type { ClusterMember } from "./cluster-member.js"

/** Ends a fault. */
export type End = () => void

/** The leaders and replicas of partitions according to the committed metadata. */
export interface Places {
  leaderOf(key: string): number
  replicasOf(key: string): readonly number[]
}

export interface Hands {
  readonly members: readonly ClusterMember[]
  takeDown(down: readonly ClusterMember[], power: boolean): End
  cut(pairs: readonly (readonly [string, string])[], bothWays: boolean): End
  replaceDisk(member: ClusterMember): void
}

interface Struck {
  readonly leader: ClusterMember | undefined
  readonly replicas: readonly ClusterMember[]
}

export class PartitionFaults {
  constructor(
    readonly model: ClusterModel,
    readonly hands: Hands,
    readonly places: Places,
    readonly random: SeededRandom,
  ) {}

  /** Returns a partition, if possible one with a leader. */
  somePartition(): string | undefined {
    const keys = this.model.liveTopics.flatMap(({ topicId, partitions }) =>
      Array.from({ length: partitions }, (_, index) => `${topicId}/${index}`),
    )
    const led = keys.filter((key) => this.places.leaderOf(key) >= 0)
    const from = led.length > 0 ? led : keys
    return from.length === 0 ? undefined : this.random.pick(from)
  }

  struck(key: string): Struck {
    const lifeOf = (id: number) => this.hands.members.find(({ spec }) => spec.id === id)
    const leader = lifeOf(this.places.leaderOf(key))
    return { leader, replicas: this.places.replicasOf(key).flatMap((id) => lifeOf(id) ?? []) }
  }

  someLeader(): ClusterMember | undefined {
    const key = this.somePartition()
    return key === undefined ? undefined : this.struck(key).leader
  }

  /** Cuts the link between the leader and one follower. All other links work. */
  leaderFromFollower(): End | undefined {
    const key = this.somePartition()
    if (key === undefined) return undefined
    const { leader, replicas } = this.struck(key)
    const followers = replicas.filter((each) => each !== leader)
    if (leader === undefined || followers.length === 0) return undefined
    const pair: [string, string] = [leader.name, this.random.pick(followers).name]
    return this.hands.cut([this.random.chance(0.5) ? pair : [pair[1], pair[0]]], this.random.chance(0.6))
  }

  /** Cuts the leader off from all other nodes, but not from clients: their records exist only there. */
  leaderFromNodes(): End | undefined {
    const leader = this.someLeader()
    if (leader === undefined) return undefined
    const others = this.hands.members.filter((each) => each !== leader)
    return this.hands.cut(
      others.map(({ name }): [string, string] => [leader.name, name]),
      true,
    )
  }

  /** Stops the leader of the partition, then the next leader, and so on. Each returns soon. */
  async oneLeaderAfterAnother(goesOn: () => boolean, world: World): Promise<void> {
    const { random } = this
    const key = this.somePartition()
    if (key === undefined) return
    const ends: Promise<void>[] = []
    const downMsMax = random.magnitude(50, 5_000)
    const gapMsMax = random.magnitude(5, 3_000)
    for (let left = random.between(2, 5); left > 0 && goesOn(); left--) {
      const { leader } = this.struck(key)
      if (leader !== undefined && leader.state !== "down") {
        const end = this.hands.takeDown([leader], random.chance(0.3))
        ends.push(world.sleep(random.between(1, downMsMax)).then(end))
      }
      await world.sleep(random.between(1, gapMsMax))
    }
    await Promise.all(ends)
  }

  /** Stops all replicas but one within a short time. */
  allButOne(goesOn: () => boolean, world: World): End | undefined {
    const { random } = this
    const key = this.somePartition()
    const replicas = key === undefined ? [] : this.struck(key).replicas
    if (replicas.length < 2) return undefined
    const going = random.shuffle([...replicas]).slice(1)
    const gapMs = random.magnitude(1, 3_000)
    const power = random.chance(0.4)
    const ends: End[] = []
    let isOver = false
    for (const [at, member] of going.entries())
      world.at(at * gapMs, "goes too", () => {
        if (!isOver && goesOn()) ends.push(this.hands.takeDown([member], power))
      })
    return () => {
      isOver = true
      for (const end of random.shuffle(ends)) end()
    }
  }

  /**
   * All replicas of a partition lose power within a short time, and the first one to return has an empty disk and is
   * alone for a while. No record on two in-sync replicas is lost if the empty one waits for the others.
   */
  emptyDiskFirst(goesOn: () => boolean, world: World): End | undefined {
    const { random } = this
    const key = this.somePartition()
    const going = key === undefined ? [] : random.shuffle([...this.struck(key).replicas])
    const empty = going.findLast(({ spec }) => !spec.isController)
    if (going.length < 2 || empty === undefined) return undefined
    const gapMs = random.magnitude(1, 3_000)
    const ends = new Map<ClusterMember, End>()
    let isOver = false
    const order = [...going.filter((each) => each !== empty), empty]
    for (const [at, member] of order.entries())
      world.at(at * gapMs, "goes too", () => {
        if (isOver || !goesOn()) return
        ends.set(member, this.hands.takeDown([member], true))
        if (member !== empty) return
        this.hands.replaceDisk(member)
        world.at(random.between(1, 1_000), "comes back empty", () => {
          ends.get(empty)?.()
          ends.delete(empty)
        })
      })
    return () => {
      isOver = true
      for (const end of ends.values()) end()
    }
  }
}
