import assert from "node:assert/strict"
import { test } from "node:test"
import { loadServerConfig } from "./server-config.js"

const errorsOf = (...lines: string[]): string => loadServerConfig({ properties: lines.join("\n") }).errors.join("\n")

function warningsOf(...lines: string[]): string {
  const { errors, warnings } = loadServerConfig({ properties: lines.join("\n") })
  assert.deepEqual(errors, [])
  return warnings.join("\n")
}

const roles = "process.roles=broker,controller"
const voters = "controller.quorum.voters=1@a:9093,2@b:9093,3@c:9093\nlisteners=PLAINTEXT://:9092,CONTROLLER://:9093"
const onlyBroker = "process.roles=broker\ncontroller.quorum.voters=9@a:9093"
const onlyController = "process.roles=controller\nlisteners=CONTROLLER://:9093"

test("settings for ZooKeeper are refused, unless the node has the addresses of controllers", () => {
  const zookeeper = "broker.id=2\nzookeeper.connect=zoo:2181"
  assert.match(errorsOf(zookeeper), /^zookeeper\.connect: .*process\.roles=broker,controller.*quorum\.voters/)
  assert.match(errorsOf(zookeeper, roles), /^zookeeper\.connect: /)
  assert.match(warningsOf(zookeeper, voters), /ignored: .*zookeeper/)
  warningsOf("zookeeper.connect=")
})

test("variables of Bitnami's image are refused if they describe a node that nothing else describes", () => {
  for (const name of ["process.roles", "zookeeper.connect", "listeners", "sasl.enabled.mechanisms"]) {
    assert.match(errorsOf(`cfg.${name}=x`), new RegExp(`^cfg\\.${name}: .*KAFKA_ in place of KAFKA_CFG_`))
    for (const complete of [roles, voters]) assert.match(warningsOf(`cfg.${name}=x`, complete), /ignored: /)
  }
  warningsOf("cfg.num.partitions=3", "cfg.listeners=PLAINTEXT://:1", "listeners=PLAINTEXT://:1")
})

test("other controllers in a variable of Bitnami's image are refused, unless the right name is set too", () => {
  const name = "cfg.controller.quorum.voters"
  const line = `${name}=1@a:9093,2@b:9093`
  assert.match(errorsOf(roles, line), new RegExp(`^${name}: .*write controller\\.quorum\\.voters$`))
  warningsOf(roles, line, voters)
  warningsOf(roles, `${name}=1@a:9093`)
  assert.match(errorsOf("node.id=2", `${name}=1@a:9093`), new RegExp(`^${name}: `))
})

test("a policy class is refused on a controller, where Kafka would run it", () => {
  for (const name of ["create.topic.policy.class.name", "alter.config.policy.class.name"]) {
    for (const layout of ["", onlyController])
      assert.match(errorsOf(layout, `${name}=com.example.Policy`), new RegExp(`^${name}: .*com.example.Policy.*remove`))
    assert.match(warningsOf(onlyBroker, `${name}=com.example.Policy`), /no effect/)
    warningsOf(`${name}=`)
  }
})

test("log.dir beside another log.dirs is reported", () => {
  assert.match(warningsOf("log.dir=/a", "log.dirs=/b"), /^log\.dir=\/a has no effect.*\/b/)
  for (const lines of ["log.dir=/a", "log.dir=/a\nlog.dirs=/a"]) assert.equal(warningsOf(lines), "")
})

test("a node that is only a broker reports that the controllers decide whether topics can be deleted", () => {
  assert.match(warningsOf(onlyBroker, "delete.topic.enable=false"), /^delete\.topic\.enable=false .*controllers/)
  assert.equal(warningsOf("delete.topic.enable=false") + warningsOf(onlyBroker, "delete.topic.enable=true"), "")
})
