/** `kafka-cluster.sh`: prints the cluster id and the endpoints and API versions of brokers, and unregisters brokers. */
import { clientProperties } from "./tool-properties.js"
import { ownValue } from "../../../core/base/own-value.js"
import { exitCodes, OptionError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { printApiVersions } from "./broker-api-versions.js"
import { columnLines } from "./group-tables.js"
import { numberOf, type Options, readOptions } from "./options.js"
import { exceptionText, print, withCluster } from "./tool.js"
import type { Session } from "../../command/session.js"

const spec = { id: "value", config: "value", "include-fenced-brokers": "flag" } as const
const short = { b: "bootstrap-server", c: "command-config", i: "id" }

const actions: Readonly<Record<string, (session: Session, options: Options) => Promise<number | undefined>>> = {
  "cluster-id": clusterId,
  unregister,
  "list-endpoints": listEndpoints,
  "api-versions": printApiVersions,
}

export async function cluster([action = "", ...args]: readonly string[], io: Io): Promise<number> {
  const options = readOptions(spec, action.startsWith("-") ? [action, ...args] : args, short)
  const run = ownValue(actions, action)
  if (run === undefined) throw new OptionError(`usage: kafka-cluster {${Object.keys(actions).join(",")}} ...`)
  return withCluster(
    io,
    options,
    (session) => run(session, options),
    clientProperties(io, options, { files: ["config"] }),
  )
}

async function clusterId({ admin, io }: Session): Promise<undefined> {
  print(io, `Cluster ID: ${(await admin.describeCluster()).clusterId}`)
  return undefined
}

async function unregister({ admin, io }: Session, options: Options): Promise<number | undefined> {
  const id = numberOf(options, "id")
  if (id === undefined) throw new OptionError("argument --id/-i is required")
  try {
    await admin.unregisterBroker(id)
  } catch (error) {
    io.stderr.write(`${exceptionText(error as Error)}\n`)
    return exitCodes.failed
  }
  print(io, `Broker ${id} is no longer registered.`)
  return undefined
}

async function listEndpoints({ admin, io }: Session, options: Options): Promise<undefined> {
  const { brokers } = await admin.describeCluster({ includeFenced: options.has("include-fenced-brokers") })
  const column = (head: string, text: (broker: (typeof brokers)[number]) => unknown) => ({
    head,
    width: 10,
    text: (broker: (typeof brokers)[number]) => String(text(broker)),
  })
  const columns = [
    column("ID", ({ id }) => id),
    { ...column("HOST", ({ host }) => host), width: 9 },
    column("PORT", ({ port }) => port),
    column("RACK", ({ rack }) => rack),
    column("STATE", ({ isFenced }) => (isFenced ? "fenced" : "unfenced")),
    { ...column("ENDPOINT_TYPE", () => "broker"), width: 15 },
  ]
  for (const line of columnLines(columns, brokers)) print(io, line)
  return undefined
}
