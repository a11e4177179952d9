/**
 * Starts the image's command as the modules of Testcontainers do, with their variables, start script and wait.
 *
 * Source: testcontainers-kafka 2.0.5 for Java, and @testcontainers/kafka 12.2.0.
 */
import assert from "node:assert/strict"
import type { RunningTool } from "../../verify/harness/running-tool.js"
import { eventually } from "../../verify/harness/until.js"
import { type Host, type Variables, withHosts } from "./hosts.js"

interface Module {
  /** The port for the clients of the test. */
  readonly port: number
  readonly brokerPort: number
  readonly run: string
  readonly variables: Variables
  wait(container: RunningTool, host: Host): Promise<unknown>
}

const script = "/tmp/testcontainers_start.sh"

const common: Variables = {
  CLUSTER_ID: "4L6g3nShT-eMCtK--X86sw",
  KAFKA_NODE_ID: "1",
  KAFKA_PROCESS_ROLES: "broker,controller",
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: "BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
  KAFKA_INTER_BROKER_LISTENER_NAME: "BROKER",
  KAFKA_CONTROLLER_LISTENER_NAMES: "CONTROLLER",
  KAFKA_CONTROLLER_QUORUM_VOTERS: "1@localhost:9094",
  KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: "1",
  KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: "1",
  KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: "1",
  KAFKA_LOG_FLUSH_INTERVAL_MESSAGES: "9223372036854775807",
  KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: "0",
}

const modules: Readonly<Record<string, Module>> = {
  java: {
    port: 9092,
    brokerPort: 9093,
    run: "/etc/kafka/docker/run",
    variables: { ...common, KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: "1" },
    wait: (container) => container.printed(/Transitioning from RECOVERY to RUNNING/),
  },
  node: {
    port: 9093,
    brokerPort: 9092,
    run: "/etc/confluent/docker/run",
    variables: {
      ...common,
      KAFKA_BROKER_ID: "1",
      KAFKA_ADVERTISED_LISTENERS: "BROKER://localhost:9092",
      KAFKA_CONFLUENT_SUPPORT_METRICS_ENABLE: "false",
    },
    wait: (_, host) => eventually("the port is open", () => host.run(["bash", "-c", "</dev/tcp/localhost/9093"])),
  },
}

/** Its end also ends the children of the command. Process 1 stays root: a change of the user undoes --kill-child. */
const ownProcesses = ["unshare", "--pid", "--kill-child", "sh", "-c", '"$@"; exit', "sh"]

export const runTestcontainersSteps = (): Promise<string> =>
  withHosts([["test"], ...Object.keys(modules).map((name) => [name])], async ([test, ...hosts]) => {
    for (const host of hosts) {
      const { port, brokerPort, run, variables, wait } = modules[host.name]!
      for (const path of ["/tmp", "/var/lib/kafka/data"]) host.addVolume(path)
      const listeners = `PLAINTEXT://0.0.0.0:${port},BROKER://0.0.0.0:${brokerPort},CONTROLLER://0.0.0.0:9094`
      const bootstrap = `${host.address}:${port}`
      const advertised = `PLAINTEXT://${bootstrap},BROKER://${host.name}:${brokerPort}`
      host.write(script, `#!/bin/bash\nexport KAFKA_ADVERTISED_LISTENERS=${advertised}\n${run} \n`, 0o777)
      const command = ["sh", "-c", `while [ ! -f ${script} ]; do sleep 0.1; done; ${script}`]
      const container = host.start(command, { ...variables, KAFKA_LISTENERS: listeners }, [
        ...host.network,
        ...ownProcesses,
      ])
      try {
        await wait(container, host)
        const steps =
          "ottla topic create t >&2; echo hello | ottla produce t >&2; ottla consume t -g g -o earliest -n 1"
        assert.equal(await test!.run(["sh", "-ec", steps], { OTTLA_BOOTSTRAP: bootstrap }), "hello\n")
      } finally {
        await container.kill()
      }
    }
    return "Java and Node: the wait ends, and a group reads a record"
  })
