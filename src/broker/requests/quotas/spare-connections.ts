/**
 * Lets other nodes, the command line and the HTTP API connect while clients have used up a limit of connections.
 *
 * Only a request shows who has connected. So a connection above the limit is accepted as "unknown", and closed unless
 * it soon turns out to be one of these. Each group has a size. A new member replaces the one that was silent longest.
 */
import type { Connection, Env, Timer } from "../../../core/env/env.js"
import type { ServerConnection } from "../../../core/net/server-connection.js"
import type { SparePlace } from "../../../core/net/server.js"
import type { BudgetClient } from "../../../core/observe/budget.js"

/** "unknown": its client id is one of those, but it has not logged in yet. */
export type Sender = "client" | "unknown" | "node" | "command" | "http"
type Group = Exclude<Sender, "client">

const shares: Readonly<Record<Group, number>> = { unknown: 3 / 8, node: 3 / 8, command: 1 / 8, http: 1 / 8 }
/** Nodes send their first request at once. Handshakes and logins have their own time limits. */
const firstRequestMs = 750

interface Guest {
  readonly plain: Connection
  readonly acceptedMs: number
  readonly refused: (client: BudgetClient) => void
  connection?: ServerConnection
  timer?: Timer
}

const activeMs = ({ connection, acceptedMs }: Guest): number => connection?.lastActiveMs ?? acceptedMs

export class SpareConnections {
  readonly #groups: Readonly<Record<Group, Set<Guest>>> = {
    unknown: new Set(),
    node: new Set(),
    command: new Set(),
    http: new Set(),
  }
  readonly #guests = new WeakMap<ServerConnection, Guest>()

  constructor(
    private readonly env: Env,
    private readonly size: number,
  ) {}

  enter(plain: Connection, refused: Guest["refused"]): SparePlace {
    const guest: Guest = { plain, refused, acceptedMs: this.env.clock.monotonicMs() }
    this.#join(guest, "unknown")
    return {
      opened: (connection) => {
        guest.connection = connection
        guest.timer = this.env.timers.after(firstRequestMs, () => this.#refuse(guest))
        this.#guests.set(connection, guest)
      },
      gone: () => this.#leave(guest),
    }
  }

  /** Does nothing for a connection within the limits. */
  identified(connection: ServerConnection, sender: Sender): void {
    const guest = this.#guests.get(connection)
    if (guest === undefined) return
    this.#leave(guest)
    if (sender === "client") this.#refuse(guest)
    else this.#join(guest, sender)
  }

  #join(guest: Guest, name: Group): void {
    const group = this.#groups[name]
    if (group.size >= this.size * shares[name])
      this.#refuse([...group].reduce((oldest, each) => (activeMs(each) < activeMs(oldest) ? each : oldest)))
    group.add(guest)
  }

  #leave(guest: Guest): void {
    guest.timer?.cancel()
    for (const group of Object.values(this.#groups)) group.delete(guest)
  }

  #refuse(guest: Guest): void {
    const connection = guest.connection ?? guest.plain
    this.#leave(guest)
    guest.refused(guest.connection?.client ?? { address: connection.remoteAddress })
    connection.destroy()
  }
}
