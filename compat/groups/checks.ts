/**
 * Defines one check per client library and group protocol. Some clients get a second check in which the broker is
 * killed.
 *
 * `scenarios.ts` has the steps of the checks.
 */
import type { Check, CheckContext } from "../check.js"
import { RestartableBroker } from "../restartable-broker.js"
import { goClients } from "./go.js"
import { java } from "./java.js"
import { javascriptClients } from "./javascript.js"
import { pythonClients } from "./python.js"
import { type GroupClient, runBrokerScenario, runMembersScenario } from "./scenarios.js"

const clients: readonly GroupClient[] = [...javascriptClients, java, ...goClients, ...pythonClients]

type Protocol = GroupClient["protocols"][number]

const forEachProtocol = (client: GroupClient, make: (suffix: string, protocol: Protocol) => Check): readonly Check[] =>
  client.protocols.map((protocol) =>
    make(`${client.name}${client.protocols.length > 1 ? `-${protocol.replace(" ", "-")}` : ""}`, protocol),
  )

/** Apache Kafka's own tests cover the classic protocols of its client. */
const withMembers = clients.map(
  (client): GroupClient => (client === java ? { ...java, protocols: ["consumer"] } : client),
)

const memberChecks = withMembers.flatMap((client) =>
  forEachProtocol(client, (suffix, protocol) => ({
    name: `group-${suffix}`,
    about: `${client.about}, ${protocol} protocol`,
    ...(client.needsCalm !== undefined && { needsCalm: client.needsCalm }),
    run: (context) => runMembersScenario(context, client, protocol),
  })),
)

/**
 * One client of each kind, because they differ in how they find a coordinator after an outage. @platformatic/kafka is
 * left out because it also fails on Apache Kafka: it misreads the tagged fields of a fetch response from a leader with
 * a newer epoch, and does not report the partitions that it lost.
 */
const namesOfThoseWhoseBrokerIsKilled = ["ottla", "kafkajs", "confluent-kafka-python", "java", "franz-go"]

async function overKills(context: CheckContext, client: GroupClient, protocol: Protocol) {
  const broker = await RestartableBroker.start(context)
  return broker.during(() => runBrokerScenario(broker, client, protocol))
}

const brokerChecks = clients
  .filter(({ name }) => namesOfThoseWhoseBrokerIsKilled.includes(name))
  .flatMap((client) =>
    forEachProtocol(client, (suffix, protocol) => ({
      name: `group-over-kills-${suffix}`,
      about: `${client.about}, ${protocol} protocol`,
      needsBroker: false,
      run: (context) => overKills(context, client, protocol),
    })),
  )

export const groupChecks: readonly Check[] = [...memberChecks, ...brokerChecks]
