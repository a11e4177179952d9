/**
 * Opens consumers of groups for the gateway.
 *
 * Each has its own client, so that a waiting poll delays no other request. The classic protocol is used only if the
 * cluster lacks the consumer protocol: it waits three seconds for more members, so a short first poll returns nothing.
 */
import type { Isolation } from "../../../client/cluster/lookup.js"
import type { GroupConsumer as ClientConsumer } from "../../../client/consumer/group/group-consumer.js"
import { type Uuid, zeroUuid } from "../../../core/base/ids.js"
import { unlessAborted } from "../../../client/abort.js"
import { type InternalGroupConfig, ownMembership } from "../../../client/consumer/group/group-options.js"
import type { KnownStart } from "../../../client/consumer/group/starts.js"
import { ClientCore } from "../../../client/core.js"
import { AuthenticationError, ClosedError, ConnectionError, GroupError } from "../../../client/errors.js"
import { unobserved } from "../../../client/tracing/observer.js"
import type { Env } from "../../../core/env/env.js"
import { httpClientId } from "../../../core/protocol/member-mark.js"
import type { ConnectionSecurity } from "../../../core/security/connection-security.js"
import type { Partition, PartitionOfTopic } from "./partitions.js"
import { SharedMembership, type Sharing } from "./shared-membership.js"

export interface StoredOffset extends Partition {
  readonly topicId: Uuid
  /** -1: nothing is committed. */
  readonly committed: number
  readonly metadata: string
}

/** What the gateway needs of a consumer. */
export interface GroupConsumer
  extends Pick<ClientConsumer, "assignment" | "memberId" | "poll" | "commit" | "seek" | "skipTo" | "setPaused"> {
  /** Resolves at the first assignment of partitions. */
  readonly joined: Promise<void>
  /** Resolves when other gateways can find the member, or never will. */
  readonly admitted: Promise<void>
  /** The offset of the next record of a partition. Undefined: it is not known, or not assigned. */
  position(topic: string, partition: number): bigint | undefined
  /** The group has refused the member for good. */
  readonly isRefused: boolean
  /** Adds memory for the records that are read ahead, for this number of polls that hold partitions. */
  setHolders(count: number): void
  /** See the client's `storeStarts`. Errors: TimeoutError, GroupError, ClosedError. */
  storeStarts(): Promise<void>
  /** A partition of another member has no commit, so it would be read from a later end. */
  readonly lacksStart: boolean
  readonly knownStart: KnownStart
  /** Makes the membership ask `Sharing.keeps` again. */
  reconsider(): void
  /**
   * Stores the mark, which renews the lease for all gateways. Returns the member's partitions.
   * Errors: GroupError, BrokerError, ConnectionError, ClosedError.
   */
  renew(): Promise<StoredOffset[]>
  /** `isStaying`: a member of the consumer protocol stays in its group, for other gateways. */
  close(isStaying: boolean): Promise<void>
}

export interface ConsumerGroupConfig {
  readonly group: string
  readonly groupInstanceId?: string
  readonly topics: readonly string[]
  readonly from: "earliest" | "latest"
  readonly autoCommit: false
  readonly isolationLevel: Isolation
  readonly groupProtocol: "classic" | "consumer"
  readonly maxPollInterval: number
}

export type OpenGroupConsumer = (
  config: ConsumerGroupConfig,
  sharing: Sharing,
  /** Called when the assignment changes. */
  onChanged: (revoked: GroupConsumer["assignment"], assigned: readonly PartitionOfTopic[]) => void,
  /** Called when a poll has passed only offsets without a record for the group. */
  onSkipped: (partition: Partition, fromOffset: number) => void,
  /** That of an earlier member of the caller. */
  knownStart: KnownStart | undefined,
) => GroupConsumer

/** For each consumer; there may be a thousand. */
const readAheadBytes = 1 << 20
/** A held partition keeps up to twice that, for this number of polls. Beyond it, records may be fetched again. */
const holdersMax = 16
/** How long a request waits for the coordinator, for example while another broker takes its place. */
const renewMsMax = 15_000

/** Errors of the returned function: ConfigError. */
export const openGroupConsumer =
  (env: Env, bootstrap: string | readonly string[], security?: ConnectionSecurity): OpenGroupConsumer =>
  (config, sharing, onChanged, onSkipped, knownStart) => {
    const client = new ClientCore(
      env,
      { bootstrap, clientId: httpClientId, allowAutoTopicCreation: false, tracing: true },
      unobserved,
      security,
    )
    let resolveJoined = () => {}
    const joined = new Promise<void>((resolve) => {
      resolveJoined = resolve
    })
    /** Undefined: the consumer has the classic protocol. */
    let membership: SharedMembership | undefined
    let isClosed = false
    const join = (groupProtocol: ConsumerGroupConfig["groupProtocol"]) => {
      const limits = { maxBytes: readAheadBytes, maxPartitionBytes: readAheadBytes, bufferBytes: readAheadBytes }
      const options: InternalGroupConfig = {
        ...config,
        ...limits,
        ignoreDelays: true,
        groupProtocol,
        [ownMembership]: (member, owner) => {
          membership = new SharedMembership(member, owner, sharing)
          return membership
        },
      }
      const consumer = client.consumer(options)
      // A member of a classic group cannot be continued, so it must reach the coordinator to leave.
      consumer.acceptsCoordinator = (nodeId) => sharing.follows(nodeId) || groupProtocol === "classic"
      // A member that is continued, or joins for an earlier subscription, can also get a partition without a commit.
      consumer.commitsStarts = config.from === "latest"
      if (knownStart !== undefined && config.from === "latest") consumer.starts.inherit(knownStart)
      consumer.onSkipped = (partition, fromOffset) => onSkipped(partition, Number(fromOffset))
      consumer.onRebalance(({ type, partitions }) => {
        if (type !== "assigned") return onChanged(partitions, [])
        resolveJoined()
        const assigned = partitions.map((each) => ({ ...each, life: consumer.lifeOf(each)! }))
        onChanged([], assigned)
      })
      return consumer
    }
    let consumer = join(config.groupProtocol)
    /** All records of a partition that was added are newer than the group. */
    const startsAtZero = (partition: Partition): boolean =>
      config.from === "latest" && consumer.starts.isAdded(partition)
    const admit = async (): Promise<void> => {
      await membership?.admitted.promise
      if (!isUnsupported(membership?.refusal)) return
      await consumer.close()
      membership = undefined
      if (!isClosed) consumer = join("classic")
    }
    const admitted = admit()
    return {
      joined,
      admitted,
      get assignment() {
        return isClosed ? [] : consumer.assignment
      },
      get memberId() {
        return consumer.memberId
      },
      get isRefused() {
        return consumer.isRefused
      },
      get lacksStart() {
        return consumer.starts.lacksCommitBeside(consumer.assignment)
      },
      get knownStart() {
        return consumer.starts.known
      },
      position: (topic, partition) =>
        consumer.reads(topic, partition) ? consumer.position(topic, partition) : undefined,
      async poll(options) {
        try {
          return await consumer.poll(options)
        } catch (error) {
          // The error can be from the time between the expiry of a token and the first request with the next one.
          if (error instanceof AuthenticationError) return consumer.poll(options)
          if (!isUnsupported(error)) throw error
          await admitted
          return consumer.poll(options)
        }
      },
      commit: (offsets) => consumer.commit(offsets),
      seek: (topic, partition, to) => consumer.seek(topic, partition, to),
      skipTo: (topic, partition, offset) => consumer.skipTo(topic, partition, offset),
      setPaused: (partition, isPaused) => consumer.setPaused(partition, isPaused),
      setHolders: (count) => consumer.setExtraBuffer(2 * readAheadBytes * Math.min(count, holdersMax)),
      async storeStarts() {
        await admitted
        await consumer.storeStarts()
      },
      reconsider: () => membership?.reconsider(),
      async renew() {
        const late = new AbortController()
        const timer = env.timers.after(renewMsMax, () =>
          late.abort(new ConnectionError(`group ${config.group}: its coordinator does not respond`)),
        )
        const committed = await unlessAborted(late, async () => {
          await membership?.renew()
          return consumer.committed(late)
        }).finally(() => timer.cancel())
        if (isClosed) throw new ClosedError("the consumer")
        return committed.map(({ topic, partition, offset, metadata }) => ({
          topic,
          topicId: consumer.lifeOf({ topic, partition })?.topicId ?? zeroUuid,
          partition,
          committed: offset < 0n && startsAtZero({ topic, partition }) ? 0 : Number(offset),
          metadata,
        }))
      },
      close(isStaying) {
        isClosed = true
        if (membership !== undefined) membership.isStaying = isStaying
        membership?.ended(new ClosedError("the consumer"))
        return client.close()
      },
    }
  }

const isUnsupported = (error: unknown): boolean => error instanceof GroupError && error.code === "UNSUPPORTED_VERSION"
