/** Starts nodes and restarts one after another while a producer writes. Each record must then be stored once. */
import type { RunningTool } from "../../verify/harness/running-tool.js"
import { eventually } from "../../verify/harness/until.js"
import { expectEqual } from "../work.js"
import type { Host } from "./hosts.js"

export interface Service {
  readonly host: Host
  readonly command: readonly string[]
  /** Rejects unless the node is ready. */
  probe(): Promise<unknown>
  beforeStop?(): Promise<unknown>
}

export interface Access {
  readonly host: Host
  readonly bootstrap: string
  readonly properties: string
}

const recordsPerStep = 500
const recordsPerSecond = 500
const probeEveryMs = 300

/** A command for one of Kafka's tools. */
export function toolCommand({ host, bootstrap, properties }: Access, line: string): string[] {
  const [name, ...args] = line.split(" ")
  host.write("/client.properties", properties)
  return [
    `/opt/kafka/bin/kafka-${name}.sh`,
    ...args,
    "--bootstrap-server",
    bootstrap,
    "--command-config",
    "/client.properties",
  ]
}

/** `inspect` runs at the end, while the nodes still run. Returns a line with the figures. */
export async function rollingRestart(
  services: readonly Service[],
  client: Access,
  inspect: (nodes: readonly RunningTool[]) => Promise<void>,
): Promise<string> {
  const nodes = services.map(({ host, command }) => host.start(command))
  const untilReady = (at: number): Promise<boolean> =>
    nodes[at]!.until(
      "it is ready",
      () =>
        services[at]!.probe().then(
          () => true,
          () => false,
        ),
      undefined,
      probeEveryMs,
    )
  const tool = (line: string): Promise<string> => client.host.run(toolCommand(client, line))
  let producer: RunningTool | undefined
  try {
    for (const at of services.keys()) await untilReady(at)
    const clusterId = await tool("cluster cluster-id")
    await tool("topics --create --topic load --partitions 6")
    producer = client.host.start(
      toolCommand(client, `verifiable-producer --topic load --repeating-keys 60 --throughput ${recordsPerSecond}`),
    )
    let acknowledged = 0
    const failures: string[] = []
    producer.onLine((line) => {
      if (line.includes("producer_send_success")) acknowledged++
      if (line.includes("producer_send_error")) failures.push(line)
    })
    const progress = (wanted = acknowledged + recordsPerStep): Promise<boolean> =>
      producer!.until("records are acknowledged", () => acknowledged >= wanted || failures.length > 0)
    await progress()
    for (const [at, { host, command, beforeStop }] of [...services.entries()].reverse()) {
      await beforeStop?.()
      expectEqual(await nodes[at]!.end("SIGTERM"), 0, `the exit code of ${host.name}`)
      if (services.length >= 3) await progress()
      nodes[at] = host.start(command)
      await untilReady(at)
    }
    await progress()
    await producer.stop()
    expectEqual(failures, [], "failed records")
    const access = ["-b", client.bootstrap, "--command-config", "/client.properties"]
    const values = (await client.host.run(["ottla", "cat", "load", ...access])).trim().split("\n").map(Number)
    expectEqual(
      values.sort((a, b) => a - b),
      [...Array(acknowledged).keys()],
      "the stored records",
    )
    expectEqual(await tool("cluster cluster-id"), clusterId, "the cluster id")
    await eventually("all replicas are in sync", async () =>
      expectEqual(await tool("topics --describe --under-replicated-partitions"), "", "partitions that lag"),
    )
    await inspect(nodes)
    return `${nodes.length} restarted, ${acknowledged} records stored once, 0 failed`
  } finally {
    await Promise.all([producer, ...nodes].map((each) => each?.kill()))
  }
}
