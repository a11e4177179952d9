/**
 * The admin client: its methods manage topics, records, settings, groups, replicas and the cluster. The other files of
 * this folder implement them.
 *
 * A call about several items returns one result per item, in the order of the items. The result of a refused item has
 * `error`. A call about one item returns its result or throws the error. Requests that may succeed later are retried
 * until `timeout` is over. Offsets are bigint, times are milliseconds since 1970.
 *
 * Errors: BrokerError if a broker refuses the request; ConnectionError if no broker can be reached;
 * AuthenticationError; ClosedError.
 */
import type { Env } from "../../core/env/env.js"
import type { PeerAddress } from "../../core/net/peer.js"
import type { BrokerConnection } from "../connections/broker-connection.js"
import { type Capabilities, clusterCapabilities } from "../cluster/capabilities.js"
import type { Cluster } from "../cluster/cluster.js"
import { ClosedError } from "../errors.js"
import * as acls from "./acls.js"
import * as clusters from "./cluster.js"
import * as configs from "./configs.js"
import * as tokens from "./delegation-tokens.js"
import { describeGroupDetails } from "./group-details.js"
import { groupLag } from "./diagnosis/group-lag.js"
import * as groupOffsets from "./group-offsets.js"
import { describeDeliveries } from "./deliveries.js"
import { type CountLetters, describeJobs, type JobOptions, lettersWithin } from "./jobs.js"
import * as groups from "./groups.js"
import { ExactMirrors } from "./mirrors.js"
import * as quotas from "./quotas.js"
import * as records from "./records.js"
import { shiftByRecords } from "./record-shifts.js"
import * as recovery from "./recovery.js"
import { describeRemoteLogs } from "./remote-logs.js"
import * as replicas from "./replicas.js"
import { type CallOptions, Routing } from "../cluster/routing.js"
import * as shareGroups from "./share-groups.js"
import { describeStreamsGroups } from "./streams-groups.js"
import * as topics from "./topics.js"
import * as transactions from "./transactions.js"
import * as users from "./users.js"

export interface AdminOptions {
  /** Time limit of calls that have no `timeout` of their own. */
  readonly timeoutMs: number
  /** @internal */
  readonly countLetters?: CountLetters
  /**
   * See `Routing`.
   * @internal
   */
  readonly waitsForBrokers?: boolean
}

type Method<A extends unknown[], R> = (routing: Routing, ...rest: A) => Promise<R>

/** A method for several items resolves with one result for each, also if some have failed. Check their `error`. */
export class Admin {
  readonly #routing: Routing
  readonly #countLetters: CountLetters | undefined
  #capabilities: Capabilities | undefined
  #isClosed = false

  constructor(env: Env, cluster: Cluster, options: AdminOptions) {
    this.#countLetters = options.countLetters
    this.#routing = new Routing(env, cluster, options.timeoutMs, options.waitsForBrokers)
  }

  #openRouting(): Routing {
    if (this.#isClosed) throw new ClosedError("the admin")
    return this.#routing
  }

  #method<A extends unknown[], R>(run: Method<A, R>): (...rest: A) => Promise<R> {
    return async (...rest) => {
      if (this.#isClosed) throw new ClosedError("the admin")
      return run(this.#routing, ...rest)
    }
  }

  // Topics

  /** Creates topics. Each topic is created or refused independently of the others. */
  readonly createTopics = this.#method(topics.createTopics)
  /** Deletes topics with their records. */
  readonly deleteTopics = this.#method(topics.deleteTopics)
  /** Increases the number of partitions. It cannot be reduced. */
  readonly createPartitions = this.#method(topics.createPartitions)
  /** Returns all topics, sorted by name. */
  readonly listTopics = this.#method(topics.listTopics)
  /** Describes these topics. Default: all topics. */
  readonly describeTopics = this.#method(topics.describeTopics)

  // Records

  /** Finds offsets at the start or end of partitions, or by time: `at` is "earliest", "latest" or `{ timestamp }`. */
  readonly listOffsets = this.#method(records.listOffsets)
  /** @internal */
  readonly findOffsets = this.#method(records.findOffsets)
  /** @internal */
  readonly listOffsetsWithMarkers = this.#method(records.listOffsetsWithMarkers)
  /** @internal */
  readonly shiftByRecords = this.#method(shiftByRecords)
  /** Deletes all records before an offset permanently. */
  readonly deleteRecords = this.#method(records.deleteRecords)
  /** Returns the producers that have written to partitions recently. */
  readonly describeProducers = this.#method(records.describeProducers)
  /** Returns which records are on the leader's disk and in tiered storage. Only Ottla's brokers support this. */
  readonly describeRemoteLogs = this.#method(describeRemoteLogs)

  // Settings

  /** Returns settings of topics, brokers and groups with their sources. */
  readonly describeConfigs = this.#method(configs.describeConfigs)
  /** Changes settings of topics, brokers and groups. Applies either all changes of a resource or none. */
  readonly incrementalAlterConfigs = this.#method(configs.incrementalAlterConfigs)
  /** Returns the resources of these types. Default: all types. */
  readonly listConfigResources = this.#method(configs.listConfigResources)

  // Quotas

  /** Returns the quotas of users, client ids and IP addresses. Default: all. */
  readonly describeQuotas = this.#method(quotas.describeQuotas)
  /** Sets and removes quotas. Applies either all changes of an entity or none. */
  readonly alterQuotas = this.#method(quotas.alterQuotas)
  /** Returns the clients that each broker has throttled in the last ten seconds. Only Ottla's brokers support this. */
  readonly listThrottledClients = this.#method(quotas.listThrottledClients)

  // Groups

  /** Lists the groups of all brokers. */
  readonly listGroups = this.#method(groups.listGroups)
  /** Describes classic groups, consumer groups, streams groups and share groups in the same format. */
  readonly describeGroups = this.#method(groups.describeGroups)
  /** Describes the topology, members and tasks of streams groups. */
  readonly describeStreamsGroups = this.#method(describeStreamsGroups)
  /** Counts the records of a share group that are in flight, retried and set aside. Only Ottla's brokers do this. */
  readonly describeDeliveries = this.#method(describeDeliveries)
  /** Counts the ready, delayed, running and dead jobs of a queue, by topic. Only Ottla's brokers do this. */
  readonly describeJobs = this.#method((routing: Routing, groupId: string, options?: JobOptions) =>
    describeJobs(routing, this.#countLetters, groupId, options),
  )
  /**
   * Counts at most `max` open dead letters of any group.
   * @internal
   */
  readonly countDeadLetters = this.#method(
    async (routing: Routing, source: Parameters<CountLetters>[0], max: number, options: CallOptions) => {
      const count = this.#countLetters
      return count && lettersWithin(routing, routing.begin(options), max, (limits) => count(source, limits))
    },
  )
  /** Deletes groups that have no members. */
  readonly deleteGroups = this.#method(groups.deleteGroups)
  /** Removes members from a classic group. Members that are still running join again. */
  readonly removeMembers = this.#method(groups.removeMembers)
  /** Returns the recent events of a group and the state of its members. Only Ottla's brokers support this. */
  readonly explainGroup = this.#method(groups.explainGroup)
  /** Returns all committed offsets of a group. */
  readonly listGroupOffsets = this.#method(groupOffsets.listGroupOffsets)
  /** Returns for each partition how many records the group has not committed, or how many jobs of a queue are due. */
  readonly groupLag = this.#method(groupLag)
  /** Commits offsets for a group without members. */
  readonly alterGroupOffsets = this.#method(groupOffsets.alterGroupOffsets)
  /** Deletes committed offsets of a group. */
  readonly deleteGroupOffsets = this.#method(groupOffsets.deleteGroupOffsets)
  /** Returns the start offsets of a share group, with its lag. */
  readonly listShareGroupOffsets = this.#method(shareGroups.listShareGroupOffsets)
  /** Sets start offsets of a share group without members. The group receives all records from there on again. */
  readonly alterShareGroupOffsets = this.#method(shareGroups.alterShareGroupOffsets)
  /** Deletes the progress of a share group without members in these topics. */
  readonly deleteShareGroupOffsets = this.#method(shareGroups.deleteShareGroupOffsets)
  /**
   * Returns the start offsets of many share groups.
   * @internal
   */
  readonly listOffsetsOfShareGroups = this.#method(shareGroups.listOffsetsOfShareGroups)
  /**
   * Like `describeGroups`, with subscriptions and the rights of the user.
   * @internal
   */
  readonly describeGroupDetails = this.#method(describeGroupDetails)
  /**
   * Returns the committed offsets of many groups.
   * @internal
   */
  readonly listOffsetsOfGroups = this.#method(groupOffsets.listOffsetsOfGroups)
  /** @internal */
  readonly listNotedOffsets = this.#method(groupOffsets.listNotedOffsets)
  /**
   * Returns the partitions whose offsets wait for the end of a transaction.
   * @internal
   */
  readonly listPendingOffsets = this.#method(groupOffsets.listPendingOffsets)

  // Transactions

  /** Lists the transactional ids of all brokers. */
  readonly listTransactions = this.#method(transactions.listTransactions)
  /** Returns the state and the partitions of transactions. */
  readonly describeTransactions = this.#method(transactions.describeTransactions)
  /** Aborts open transactions by their transactional ids. Their producers must be created again. */
  readonly fenceProducers = this.#method(transactions.fenceProducers)
  /** Ends transactions in single partitions that no coordinator will end. */
  readonly abortHangingTransactions = this.#method(transactions.abortHangingTransactions)

  // Cluster

  /** Returns the brokers and the id of the cluster. */
  readonly describeCluster = this.#method(clusters.describeCluster)
  /** Returns the voters and observers of the metadata quorum. */
  readonly describeQuorum = this.#method(clusters.describeQuorum)
  /** Adds a controller to the voters of the metadata quorum. */
  readonly addVoter = this.#method(clusters.addVoter)
  /** Removes a controller from the voters of the metadata quorum. */
  readonly removeVoter = this.#method(clusters.removeVoter)
  /** Returns the active and the supported levels of features. */
  readonly describeFeatures = this.#method(clusters.describeFeatures)
  /** Changes the levels of features. Applies either all updates or none. */
  readonly updateFeatures = this.#method(clusters.updateFeatures)
  /** Removes a broker from the cluster's metadata. A running broker registers again. */
  readonly unregisterBroker = this.#method(clusters.unregisterBroker)
  /** Removes a stopped broker, and makes the cluster refuse its disks. False: the controller cannot refuse them. */
  readonly retireBroker = this.#method(clusters.retireBroker)

  // Replicas

  /** Returns the log directories of these brokers and their replicas. Default: all running brokers. */
  readonly describeLogDirs = this.#method(replicas.describeLogDirs)
  /** Moves replicas to other log directories of their broker. */
  readonly alterReplicaLogDirs = this.#method(replicas.alterReplicaLogDirs)
  /** Moves partitions to other brokers, or cancels this. */
  readonly alterPartitionReassignments = this.#method(replicas.alterPartitionReassignments)
  /** Returns the partitions that are being moved. Default: all partitions. */
  readonly listPartitionReassignments = this.#method(replicas.listPartitionReassignments)
  /** Elects leaders for these partitions. Default: all partitions that need an election. */
  readonly electLeaders = this.#method(replicas.electLeaders)

  // Security

  /** Creates ACLs. An ACL that exists is no error. */
  readonly createAcls = this.#method(acls.createAcls)
  /** Returns the ACLs that the filter selects. Default: all ACLs. */
  readonly describeAcls = this.#method(acls.describeAcls)
  /** Deletes the ACLs that the filters select, and returns them. */
  readonly deleteAcls = this.#method(acls.deleteAcls)
  /** Creates a SCRAM user or changes its password. */
  readonly setUser = this.#method(users.setUser)
  /** Returns the SCRAM mechanisms of these users. Default: all users. */
  readonly describeUsers = this.#method(users.describeUsers)
  /** Deletes the SCRAM credentials of a user. Its ACLs stay. */
  readonly deleteUser = this.#method(users.deleteUser)
  /** Creates a token with which a program logs in as its owner. */
  readonly createDelegationToken = this.#method(tokens.createDelegationToken)
  /** Returns the tokens of these owners. Default: all tokens that the caller may see. */
  readonly describeDelegationTokens = this.#method(tokens.describeDelegationTokens)
  /** Extends a token. Default period: the broker's `delegation.token.expiry.time.ms`. */
  readonly renewDelegationToken = this.#method(tokens.renewDelegationToken)
  /** Ends a token after a period. Default: now. */
  readonly expireDelegationToken = this.#method(tokens.expireDelegationToken)

  // Mirrors

  /** The exact mirrors that copy other clusters into this one. Only Ottla's brokers support them. */
  readonly mirrors = new ExactMirrors(
    () => this.#openRouting(),
    () => this.capabilities(),
  )

  // Recovery. Only Ottla's brokers support these requests.

  /** Reads the committed metadata of the cluster, for a backup. */
  readonly readClusterMetadata = this.#method(recovery.readClusterMetadata)
  /** Returns the ends of the logs of replicas, also if their partition has no leader. */
  readonly describeReplicaLogs = this.#method(recovery.describeReplicaLogs)
  /** Gives replicas without a leader the log in the object store, if this has more records. */
  readonly recoverFromStore = this.#method(recovery.recoverFromStore)

  /**
   * Opens a connection to one node, which may be only a controller. Commands use it to watch the process of a node. The
   * caller closes it.
   * @internal
   */
  readonly connectTo = (address: PeerAddress): BrokerConnection => {
    if (this.#isClosed) throw new ClosedError("the admin")
    return this.#routing.cluster.connect(address)
  }

  /**
   * The connections, for the diagnosis of a group.
   * @internal
   */
  get cluster(): Cluster {
    return this.#routing.cluster
  }

  /**
   * Returns what the cluster can do. The first answer is kept.
   * @internal
   */
  async capabilities(): Promise<Capabilities> {
    this.#capabilities ??= await clusterCapabilities(this.#openRouting(), this.#routing.begin())
    return this.#capabilities
  }

  /** Further calls are refused. The connections belong to the client and stay open. */
  async close(): Promise<void> {
    this.#isClosed = true
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
