/**
 * Applies faults to every client connection of a node's listener.
 *
 * Requests of the harness itself and requests between brokers are exempt.
 */
import type { Connection } from "../../core/env/env.js"
import type { Gate, Member, TestCluster, WorldTime } from "./cluster.js"
import { FaultConnection } from "./fault-connection.js"
import type { Faults } from "./faults.js"

export function faultGate(faults: Faults, time: WorldTime, exempt: () => ReadonlySet<string>): Gate {
  return {
    admit(member: Member, connection: Connection): Connection {
      if (exempt().has(connection.remoteAddress)) return connection
      const { incarnation } = member.machine
      const { timers } = time.envOf(member.machine)
      const guarded: Connection = new FaultConnection(connection, {
        timers,
        isDead: () => !incarnation.alive,
        meet: (request) => (faults.isEmpty ? undefined : faults.meet({ ...request, broker: member.id })),
        onClosed: () => member.port?.forget(connection),
      })
      return guarded
    },
  }
}

/** Returns whether a connection comes from the harness or from a broker: faults do not affect these. */
export const exemptFrom = ({ members, observer }: TestCluster): ReadonlySet<string> =>
  new Set([observer.address, ...members.map(({ machine }) => machine.address)])
