/**
 * Opens connections with a full TLS handshake, logs in with SCRAM and closes them, as fast as the broker allows.
 *
 * Takes a task as JSON and prints the number of logins. The password is hashed only once, so that this process leaves
 * more CPU time to the broker.
 */
import { nodeRandom } from "../src/env/node/random.js"
import { saslAuthenticate } from "../src/protocol/messages/sasl-authenticate.js"
import { saslHandshake } from "../src/protocol/messages/sasl-handshake.js"
import type { ScramMechanism } from "../src/security/sasl/scram.js"
import { scramLogin } from "../src/security/sasl/scram-client.js"
import { BrokerError, Client } from "./client.js"
import { host } from "./systems.js"

export interface LoginTask {
  readonly port: number
  readonly mechanism: ScramMechanism
  readonly username: string
  readonly password: string
  readonly durationMs: number
}

const connectionsAtOnce = 8

const task = JSON.parse(process.argv[2]!) as LoginTask
const login = scramLogin({ random: nodeRandom }, task.mechanism, task)
const endMs = performance.now() + task.durationMs
let logins = 0

async function logInRepeatedly(): Promise<void> {
  while (performance.now() < endMs) {
    const client = await Client.connect(host, task.port, { tls: true, receiveBytes: 1024 })
    await client.call(saslHandshake, 1, { mechanism: login.mechanism })
    const exchange = login.begin({ host, port: task.port })
    for (let authBytes = await exchange.next(undefined); authBytes !== undefined; ) {
      const response = await client.call(saslAuthenticate, 2, { authBytes })
      if (response.errorCode !== 0) throw new BrokerError(`login: ${response.errorMessage}`)
      authBytes = await exchange.next(response.authBytes as Buffer)
    }
    client.close()
    logins += 1
  }
}

await Promise.all(Array.from({ length: connectionsAtOnce }, logInRepeatedly))
process.stdout.write(String(logins))
