/** Lists the groups and transactional ids of the brokers that respond. Listings cause no refusal in the audit log. */
import { answerMsMax, metadataOf, perUser } from "../../../client/admin/diagnosis/inquirer.js"
import type { ListedGroup } from "../../../client/admin/groups.js"
import { accept } from "../../../client/cluster/routing.js"
import { ClientError } from "../../../client/errors.js"
import { listGroups } from "../../../core/protocol/messages/list-groups.js"
import { listTransactions } from "../../../core/protocol/messages/list-transactions.js"
import type { UserClients } from "../handler.js"
import type { WithGaps } from "../shared/topics.js"
import { isPassing, refused } from "./requests.js"

interface Listing<Row> extends WithGaps<Row> {
  /** The brokers that have not responded. */
  readonly silent: ReadonlySet<number>
}

/** The rows are sorted by their id. Errors: ClientError, if all brokers fail or a later call would fail too. */
async function fromBrokers<Row>(
  clients: UserClients,
  what: string,
  ask: (broker: number) => Promise<readonly (readonly [id: string, Row])[]>,
): Promise<Listing<Row>> {
  const ids = (await metadataOf(clients, [])).brokers.map(({ nodeId }) => nodeId).sort((a, b) => a - b)
  const failures = new Map<number, ClientError>()
  const lists = await Promise.all(
    ids.map((id) =>
      ask(id).catch((error: unknown) => {
        if (!(error instanceof ClientError && isPassing(error))) throw error
        failures.set(id, error)
        return []
      }),
    ),
  )
  if (ids.length > 0 && failures.size === ids.length) throw failures.get(ids[0]!)
  const failed = ids.filter((id) => failures.has(id))
  const silent = new Set(failed.filter((id) => failures.get(id)!.code === "CONNECTION_FAILED"))
  return {
    // While a coordinator changes, two brokers may list an id.
    rows: [...new Map(lists.flat())].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, row]) => row),
    gaps: failed.map(
      (id) => `Broker ${id} ${silent.has(id) ? "does not respond" : "is not ready"}, so its ${what} are missing.`,
    ),
    silent,
  }
}

export const groupListing = (clients: UserClients): Promise<Listing<ListedGroup>> =>
  fromBrokers(clients, "groups", async (coordinator) => {
    const request = { statesFilter: [], typesFilter: [] }
    const answer = await clients.lookup.cluster.ask(coordinator, listGroups, request, answerMsMax, "admin")
    accept(answer.errorCode, `the groups of broker ${coordinator}`)
    return answer.groups.map(
      ({ groupId, groupType, groupState: state, protocolType }) =>
        [groupId, { groupId, type: groupType.toLowerCase(), state, protocolType, coordinator }] as const,
    )
  })

/** Without `stateFilters`: all states. */
export const transactionListing = (clients: UserClients, stateFilters: string[] = []) =>
  fromBrokers(clients, "transactional ids", async (coordinator) => {
    const request = { stateFilters, producerIdFilters: [], durationFilter: -1, transactionalIdPattern: null }
    const answer = await clients.lookup.cluster.ask(coordinator, listTransactions, request, answerMsMax, "admin")
    accept(answer.errorCode, `the transactions of broker ${coordinator}`)
    return answer.transactionStates.map(
      ({ transactionalId: id, transactionState: state, producerId }) =>
        [id, { id, state, producerId: Number(producerId), coordinator }] as const,
    )
  })

type List = (clients: UserClients) => Promise<Listing<unknown>>

const hadRows = perUser(() => new Set<List>())

/**
 * Returns true if the listing has no rows and has never had one for this user.
 *
 * Call it before a request for a coordinator, which would create the coordinators' topic. That topic exists if a
 * listing has had a row. Errors: Problem 503 if there is no row and a broker's list is missing; ClientError.
 */
export async function hasNone(clients: UserClients, list: List): Promise<boolean> {
  if (hadRows(clients).has(list)) return false
  const { rows, gaps } = await list(clients)
  if (rows.length > 0) hadRows(clients).add(list)
  else if (gaps.length > 0) throw refused(503, gaps.join(" "))
  return rows.length === 0
}
