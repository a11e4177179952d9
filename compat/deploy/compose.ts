/** Runs the services of a file in deploy/compose/. docker-compose only reads the file, which needs no engine. */
import assert from "node:assert/strict"
import { join } from "node:path"
import { repository, runOk } from "../work.js"
import { imageCommand, type Variables, withHosts } from "./hosts.js"
import { program } from "./programs.js"
import { rollingRestart, type Service } from "./rolling-restart.js"

interface ComposeService {
  readonly hostname: string
  readonly environment: Variables
  readonly volumes: readonly { readonly target: string }[]
  readonly ports: readonly { readonly host_ip: string; readonly published: string; readonly target: number }[]
  readonly healthcheck: { readonly test: readonly string[] }
}

export async function runComposeFile(name: string): Promise<string> {
  const args = ["-f", join(repository, "deploy/compose", name), "config", "--format", "json"]
  const declared = Object.values<ComposeService>(
    JSON.parse(await runOk(await program("docker-compose"), args)).services,
  )
  return withHosts([["client"], ...declared.map(({ hostname }) => [hostname])], ([client, ...hosts]) => {
    const services = declared.map(({ environment, volumes, ports, healthcheck }, at): Service => {
      const host = hosts[at]!
      host.variables = environment
      for (const { target } of volumes) host.addVolume(target)
      for (const { host_ip, published, target } of ports) {
        assert.equal(host_ip, "127.0.0.1")
        assert.match(environment.KAFKA_LISTENERS!, new RegExp(`HOST://:${target}\\b`))
        assert.match(environment.KAFKA_ADVERTISED_LISTENERS!, new RegExp(`HOST://localhost:${published}\\b`))
      }
      return { host, command: imageCommand, probe: () => host.run(healthcheck.test.slice(1)) }
    })
    const access = { host: client!, bootstrap: declared[0]!.environment.OTTLA_BOOTSTRAP!, properties: "" }
    return rollingRestart(services, access, async ([first]) => {
      assert.match(first!.output, /PLAINTEXT has no authentication/)
      await assert.rejects(client!.run(["wget", "-O-", `http://${hosts[0]!.name}:8082/topics`]), /Connection refused/)
    })
  })
}
