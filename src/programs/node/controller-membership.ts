/**
 * Keeps the registration of this node as a controller, and its entry among the voters of the quorum, up to date.
 *
 * Sends ControllerRegistration and UpdateRaftVoter. If this node may join the voters by itself (`autoJoin`), it also
 * sends AddRaftVoter, and RemoveRaftVoter for its lost disk. Requests are repeated until the metadata contains the
 * result. Source: KIP-919, KIP-853; Kafka's ControllerRegistrationManager.
 */
import type { BrokerId, Uuid } from "../../core/base/ids.js"
import type { Env, Timer } from "../../core/env/env.js"
import { backoffMs } from "../../core/env/waiting.js"
import type { Endpoint, MetadataImage } from "../../broker/metadata/image.js"
import { type ConnectPeer, PeerError } from "../../core/net/peer.js"
import { errorByCode, Errors } from "../../core/protocol/errors.js"
import { addRaftVoter } from "../../core/protocol/messages/add-raft-voter.js"
import { controllerRegistration } from "../../core/protocol/messages/controller-registration.js"
import { removeRaftVoter } from "../../core/protocol/messages/remove-raft-voter.js"
import { updateRaftVoter } from "../../core/protocol/messages/update-raft-voter.js"
import type { VoterSet } from "../../broker/raft/voter-set.js"
import {
  type ActiveController,
  ControllerChannel,
  type LocalController,
} from "../../broker/requests/controller-channel.js"
import { supportedFeatures } from "../../broker/requests/features.js"
import { removalProblem } from "../../broker/metadata/removed-nodes.js"

/** Time between two checks of the metadata. */
export const membershipCheckMs = 1000
/** Time limit of a request. A new voter counts only when it has caught up. */
const requestTimeoutMs = 5000
/** Voters that have not changed for this time are compared with the settings. */
const settledVotersMs = 10_000
/**
 * Pause after a refusal. It doubles up to the second value, because two nodes with one id must not fill the log with
 * registrations.
 */
const refusedPauseMs = 1000
const refusedPauseMaxMs = 60_000
/** The `metadata.version` (3.7-IV0) with registrations of controllers. */
const registrationMetadataVersion = 15

export interface ControllerMembershipOptions {
  readonly env: Env
  readonly nodeId: BrokerId
  readonly directoryId: Uuid
  readonly logDirectoryIds: readonly Uuid[]
  readonly incarnationId: Uuid
  readonly clusterId: string
  readonly connect: ConnectPeer
  readonly local: LocalController
  readonly endpoints: () => readonly Endpoint[]
  readonly image: () => MetadataImage
  readonly quorum: { readonly voters: VoterSet; readonly kraftVersion: number; readonly epoch: number }
  /** Ids in `controller.quorum.voters`. */
  readonly configuredVoters: readonly BrokerId[]
  /** `controller.quorum.auto.join.enable` */
  readonly autoJoin: boolean
  /** An operator has removed this node from the cluster, so it must stop. */
  readonly onRemoved: (reason: string) => void
}

export class ControllerMembership {
  readonly #channel: ControllerChannel
  #isLeaderKnown = false
  #timer: Timer | undefined
  #busy = false
  #stopped = false
  #refusals = 0
  /** Number of registrations of this process. */
  #registrations = 0
  #registeredMs = 0
  #notBeforeMs = Number.NEGATIVE_INFINITY
  #lastMessage = ""
  #loggedVoters = ""
  #seenVoters = ""
  #votersSinceMs = 0

  constructor(private readonly options: ControllerMembershipOptions) {
    const { env, nodeId, connect, local } = options
    this.#channel = new ControllerChannel({ env, nodeId, connect, local })
  }

  start(): void {
    this.#schedule()
  }

  stop(): void {
    this.#stopped = true
    this.#timer?.cancel()
    this.#channel.close()
  }

  onLeaderChanged(active: ActiveController): void {
    this.#channel.onLeaderChanged(active)
    this.#isLeaderKnown = active.leaderId !== -1
  }

  #schedule(): void {
    if (this.#stopped) return
    this.#timer = this.options.env.timers.after(membershipCheckMs, () => {
      this.#schedule()
      void this.#check()
    })
  }

  async #check(): Promise<void> {
    const { env, nodeId, directoryId, logDirectoryIds, quorum, image, onRemoved } = this.options
    const removal = removalProblem(image(), [directoryId, ...logDirectoryIds])
    // After an interrupted removal, the quorum may still need its vote.
    if (removal !== undefined && quorum.voters.get(nodeId)?.directoryId !== directoryId) return onRemoved(removal)
    if (this.#busy || !this.#isLeaderKnown || env.clock.monotonicMs() < this.#notBeforeMs) return
    this.#busy = true
    try {
      const refused = (await this.#register()) ?? (await this.#vote())
      this.#refusals = refused === undefined ? 0 : this.#refusals + 1
      if (refused === undefined) return
      this.#notBeforeMs = env.clock.monotonicMs() + this.#pauseMs(this.#refusals)
      if (!this.#stopped) this.#log("warn", refused)
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      // The next leader is asked again.
    } finally {
      this.#busy = false
    }
  }

  #pauseMs(times: number): number {
    return backoffMs(times, refusedPauseMs, refusedPauseMaxMs)
  }

  /** Registers the addresses and features of this controller. Returns the reason of a refusal. */
  async #register(): Promise<string | undefined> {
    const { env, nodeId, incarnationId, image, endpoints } = this.options
    if ((image().features.get("metadata.version") ?? 0) < registrationMetadataVersion) return undefined
    if (image().controllers.get(nodeId)?.incarnationId === incarnationId) return undefined
    // Another process has registered after this one: a late request of an earlier process, or a second process with
    // this id.
    if (this.#registrations > 0 && env.clock.monotonicMs() < this.#registeredMs + this.#pauseMs(this.#registrations))
      return undefined
    if (this.#registrations > 1)
      this.#log(
        "warn",
        `another process registers as controller ${nodeId}: check that no other controller has node.id=${nodeId}`,
      )
    const { errorCode, errorMessage } = await this.#channel.request(
      controllerRegistration,
      {
        controllerId: nodeId,
        incarnationId,
        zkMigrationReady: false,
        listeners: endpoints().map((endpoint) => ({ ...endpoint })),
        features: supportedFeatures.map((feature) => ({ ...feature })),
      },
      { timeoutMs: requestTimeoutMs },
    )
    if (errorCode === Errors.NONE) {
      this.#registrations += 1
      this.#registeredMs = env.clock.monotonicMs()
    }
    return problem("the registration of this controller was refused", errorCode, errorMessage)
  }

  async #vote(): Promise<string | undefined> {
    const { nodeId, directoryId, quorum, autoJoin } = this.options
    if (quorum.kraftVersion < 1) return undefined
    this.#compareVoters()
    const voter = quorum.voters.get(nodeId)
    if (voter?.directoryId === directoryId) return this.#updateVoter(voter.endpoints)
    if (voter !== undefined)
      return autoJoin ? this.#removeStale(voter.directoryId) : this.#explainStale(voter.directoryId)
    if (autoJoin) return this.#join()
    this.#log(
      "info",
      `this controller follows the quorum and does not vote in it. To make it a voter: \`${this.#addCommand()}\`, or set controller.quorum.auto.join.enable=true`,
    )
    return undefined
  }

  /** After the first start the quorum decides who votes, and the setting has no effect. */
  #compareVoters(): void {
    const { env, configuredVoters, quorum } = this.options
    const voters = [...quorum.voters.ids].sort((a, b) => a - b).join()
    const configured = [...configuredVoters].sort((a, b) => a - b).join()
    const nowMs = env.clock.monotonicMs()
    if (voters !== this.#seenVoters) this.#votersSinceMs = nowMs
    this.#seenVoters = voters
    if (configured === "" || voters === this.#loggedVoters || voters === configured) return
    // Controllers join one after another.
    if (nowMs - this.#votersSinceMs < settledVotersMs) return
    this.#loggedVoters = voters
    env.log.log("info", "controller.quorum.voters differs from the voters of the metadata quorum, which are used", {
      configured,
      voters,
    })
  }

  /** Reports the new address of a voter. */
  async #updateVoter(
    recorded: readonly { readonly name: string; readonly host: string; readonly port: number }[],
  ): Promise<string | undefined> {
    const { nodeId, directoryId, clusterId, quorum } = this.options
    const listeners = this.#listeners()
    // The order matters too, because tools show the first address.
    const textOf = (endpoints: typeof recorded) =>
      endpoints.map(({ name, host, port }) => `${name.toUpperCase()}://${host}:${port}`).join()
    if (listeners.length === 0 || textOf(listeners) === textOf(recorded)) return undefined
    const range = supportedFeatures.find(({ name }) => name === "kraft.version")!
    const { errorCode } = await this.#channel.request(
      updateRaftVoter,
      {
        clusterId,
        currentLeaderEpoch: quorum.epoch,
        voterId: nodeId,
        voterDirectoryId: directoryId,
        listeners,
        kRaftVersionFeature: {
          minSupportedVersion: range.minSupportedVersion,
          maxSupportedVersion: range.maxSupportedVersion,
        },
      },
      { timeoutMs: requestTimeoutMs },
    )
    return problem("the new address of this voter was refused", errorCode, null)
  }

  async #join(): Promise<string | undefined> {
    const { nodeId, directoryId, clusterId } = this.options
    const { errorCode, errorMessage } = await this.#channel.request(
      addRaftVoter,
      {
        clusterId,
        timeoutMs: requestTimeoutMs,
        voterId: nodeId,
        voterDirectoryId: directoryId,
        listeners: this.#listeners(),
        // The change may need the acknowledgement of this node.
        ackWhenCommitted: false,
      },
      { timeoutMs: requestTimeoutMs },
    )
    if (errorCode === Errors.NONE) this.#log("info", "this controller has joined the voters of the quorum")
    return errorCode === Errors.DUPLICATE_VOTER
      ? undefined
      : problem("this controller may not join the voters yet", errorCode, errorMessage)
  }

  /**
   * The disk with which this node voted is lost, with its votes. So the voter with that disk must be removed before a
   * new one joins.
   */
  async #removeStale(voterDirectoryId: Uuid): Promise<string | undefined> {
    const { nodeId, clusterId } = this.options
    const { errorCode, errorMessage } = await this.#channel.request(
      removeRaftVoter,
      { clusterId, voterId: nodeId, voterDirectoryId },
      { timeoutMs: requestTimeoutMs },
    )
    return errorCode === Errors.VOTER_NOT_FOUND
      ? undefined
      : problem("the voter of this node's former disk could not be removed", errorCode, errorMessage)
  }

  #explainStale(voterDirectoryId: Uuid): undefined {
    const { nodeId, directoryId } = this.options
    this.#log(
      "warn",
      `node ${nodeId} is a voter with directory ${voterDirectoryId}, but this disk has directory ${directoryId}. A new disk does not contain the earlier votes, so it does not vote. If the old disk is lost, run \`ottla cluster remove-controller ${nodeId} --directory ${voterDirectoryId}\`, then \`${this.#addCommand()}\``,
    )
    return undefined
  }

  #addCommand(): string {
    const [own] = this.#listeners()
    return `ottla cluster add-controller ${this.options.nodeId}${own === undefined ? "" : ` --at ${own.name}://${own.host}:${own.port}`}`
  }

  #listeners() {
    return this.options.endpoints().map(({ name, host, port }) => ({ name, host, port }))
  }

  /** Logs each message once, until another one is due. */
  #log(level: "info" | "warn", message: string): void {
    if (this.#lastMessage === message) return
    this.#lastMessage = message
    this.options.env.log.log(level, message)
  }
}

const problem = (what: string, errorCode: number, message: string | null): string | undefined =>
  errorCode === Errors.NONE ? undefined : `${what}: ${message ?? errorByCode(errorCode)?.name ?? `error ${errorCode}`}`
