/**
 * An index of the partitions by their state: which ones each broker leads, is in sync for, or may lead as an eligible
 * leader, and which ones have no leader, do not have their preferred leader, or are being reassigned. It also
 * has what new topics depend on: the replicas of each broker, and the names that they could collide with. And it has
 * the log directories in which each broker has replicas.
 *
 * Decisions use these sets, so that they need not visit every partition of the cluster. The invariant: after `follow`,
 * the sets match the given image, even if it is older than the previous one. The cost of `follow` depends only on the
 * topics that differ between the two images.
 */
import type { BrokerId, Uuid } from "../../../core/base/ids.js"
import { PersistentMap } from "../../../core/base/persistent-map.js"
import { collisionName, type PartitionImage, type TopicImage } from "../../metadata/image.js"
import { isReassigning, noLeader } from "./partition-change.js"
import { ReplicaLoad } from "./replica-load.js"

export interface Place {
  readonly topic: string
  readonly topicId: Uuid
  readonly partition: number
}

type Places = ReadonlySet<Place>
const nowhere: Places = new Set()

interface Roles {
  readonly leads: Set<Place>
  readonly isr: Set<Place>
  readonly elr: Set<Place>
  readonly leaderless: Set<Place>
  /** The number of replicas in each log directory that has any. */
  readonly directories: Map<Uuid, number>
}

type Role = Exclude<keyof Roles, "directories">

const noBrokers: readonly BrokerId[] = []

const leaderOf = (partition: PartitionImage | undefined): readonly BrokerId[] =>
  partition === undefined || partition.leader === noLeader ? noBrokers : [partition.leader]

/** The brokers whose return can change a partition without a leader. */
const awaitedBrokers = ({ leader, replicas, lastKnownElr }: PartitionImage): readonly BrokerId[] =>
  leader === noLeader ? [...replicas, ...lastKnownElr] : noBrokers

export class PartitionIndex {
  #topics: PersistentMap<TopicImage> = PersistentMap.empty()
  readonly #places = new Map<string, Place[]>()
  readonly #roles = new Map<BrokerId, Roles>()
  readonly #leaderless = new Set<Place>()
  readonly #notPreferred = new Set<Place>()
  readonly #reassigning = new Set<Place>()
  /** Topic names by their `collisionName`. */
  readonly #names = new Map<string, string>()
  /** Topic names by their lower case. */
  readonly #spellings = new Map<string, Set<string>>()
  readonly load = new ReplicaLoad()

  /** Changes the sets to match this image. */
  follow(topics: PersistentMap<TopicImage>): void {
    if (topics === this.#topics) return
    for (const name of topics.changedKeys(this.#topics))
      this.#followTopic(name, this.#topics.get(name), topics.get(name))
    this.#topics = topics
  }

  leads(brokerId: BrokerId): Places {
    return this.#roles.get(brokerId)?.leads ?? nowhere
  }

  inIsr(brokerId: BrokerId): Places {
    return this.#roles.get(brokerId)?.isr ?? nowhere
  }

  inElr(brokerId: BrokerId): Places {
    return this.#roles.get(brokerId)?.elr ?? nowhere
  }

  /** Partitions without a leader. */
  get leaderless(): Places {
    return this.#leaderless
  }

  /** Partitions without a leader that have this broker as a replica or as a last known leader. */
  leaderlessOn(brokerId: BrokerId): Places {
    return this.#roles.get(brokerId)?.leaderless ?? nowhere
  }

  /** The log directories that have replicas of this broker. */
  directoriesOf(brokerId: BrokerId): Uuid[] {
    return [...(this.#roles.get(brokerId)?.directories.keys() ?? [])]
  }

  /** Partitions whose leader is not their first replica, or that have no leader. */
  get notPreferred(): Places {
    return this.#notPreferred
  }

  get reassigning(): Places {
    return this.#reassigning
  }

  /** The topic whose name is the same as this one in the names of metrics. */
  collidingTopic(name: string): string | undefined {
    return this.#names.get(collisionName(name))
  }

  /** A topic that has this name if letter case is ignored. */
  spellingOf(name: string): string | undefined {
    return this.#spellings.get(name.toLowerCase())?.values().next().value
  }

  #followSpelling(name: string, exists: boolean): void {
    const key = name.toLowerCase()
    const names = this.#spellings.get(key) ?? new Set<string>()
    include(names, name, exists)
    if (names.size > 0) this.#spellings.set(key, names)
    else this.#spellings.delete(key)
  }

  #followTopic(name: string, before: TopicImage | undefined, after: TopicImage | undefined): void {
    if (before === undefined || after === undefined) this.#followSpelling(name, after !== undefined)
    if (before !== undefined && before.topicId !== after?.topicId) {
      const places = this.#places.get(name)!
      for (const [id, partition] of before.partitions.entries()) this.#replace(places[id]!, partition, undefined)
      this.#places.delete(name)
      if (this.collidingTopic(name) === name) this.#names.delete(collisionName(name))
      before = undefined
    }
    if (after === undefined) return
    if (before === undefined) this.#names.set(collisionName(name), name)
    const places = this.#places.get(name) ?? []
    this.#places.set(name, places)
    after.partitions.forEach((partition, id) => {
      const known = before?.partitions[id]
      if (known === partition) return
      places[id] ??= { topic: name, topicId: after.topicId, partition: id }
      this.#replace(places[id], known, partition)
    })
    // The image may be from before the topic got more partitions.
    for (let id = after.partitions.length; id < (before?.partitions.length ?? 0); id++)
      this.#replace(places[id]!, before!.partitions[id], undefined)
  }

  #replace(place: Place, before: PartitionImage | undefined, after: PartitionImage | undefined): void {
    this.#move(place, "leads", leaderOf(before), leaderOf(after))
    this.#move(place, "isr", before?.isr, after?.isr)
    this.#move(place, "elr", before?.elr, after?.elr)
    this.#move(place, "leaderless", before && awaitedBrokers(before), after && awaitedBrokers(after))
    include(this.#leaderless, place, after?.leader === noLeader)
    include(this.#notPreferred, place, after !== undefined && after.leader !== after.replicas[0])
    include(this.#reassigning, place, after !== undefined && isReassigning(after))
    // Most changes concern only the leader and the ISR.
    if (before?.replicas === after?.replicas && before?.directories === after?.directories) return
    if (before !== undefined) this.#countReplicas(before, -1)
    if (after !== undefined) this.#countReplicas(after, 1)
  }

  #countReplicas({ replicas, directories }: PartitionImage, change: 1 | -1): void {
    this.load.count(replicas, change)
    replicas.forEach((brokerId, slot) => {
      const directory = directories[slot]
      if (directory === undefined) return
      const counts = this.#rolesOf(brokerId).directories
      const count = (counts.get(directory) ?? 0) + change
      if (count === 0) counts.delete(directory)
      else counts.set(directory, count)
    })
  }

  #rolesOf(brokerId: BrokerId): Roles {
    const known = this.#roles.get(brokerId)
    if (known !== undefined) return known
    const made: Roles = {
      leads: new Set(),
      isr: new Set(),
      elr: new Set(),
      leaderless: new Set(),
      directories: new Map(),
    }
    this.#roles.set(brokerId, made)
    return made
  }

  /** Changes the sets of only those brokers that get or lose the role. */
  #move(
    place: Place,
    role: Role,
    before: readonly BrokerId[] = noBrokers,
    after: readonly BrokerId[] = noBrokers,
  ): void {
    if (before === after) return
    for (const id of before) if (!after.includes(id)) this.#rolesOf(id)[role].delete(place)
    for (const id of after) if (!before.includes(id)) this.#rolesOf(id)[role].add(place)
  }
}

function include<T>(members: Set<T>, member: T, isMember: boolean): void {
  if (isMember) members.add(member)
  else members.delete(member)
}
