/** Provides the TLS listener and the object store that some rows need. */
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { freePort } from "../../verify/harness/free-port.js"
import { start } from "../../verify/harness/processes.js"
import { RunningTool } from "../../verify/harness/running-tool.js"
import { runLong } from "../run.js"
import { type Extras, host } from "../systems.js"
import type { Suite } from "./contract.js"

/** The key is RSA, which is common and has the most expensive handshake. */
export async function tlsListener({ directory }: Suite): Promise<Extras> {
  const port = await freePort()
  const request = "req -x509 -newkey rsa:2048 -nodes -subj /CN=broker -keyout key.pem -out certificate.pem"
  await runLong("openssl", request.split(" "), { cwd: directory })
  const keyStore = join(directory, `broker-${port}.pem`)
  const parts = ["key.pem", "certificate.pem"].map((name) => readFileSync(join(directory, name), "utf8"))
  writeFileSync(keyStore, parts.join(""))
  return {
    listeners: [`SSL://${host}:${port}`],
    settings: ["ssl.keystore.type=PEM", `ssl.keystore.location=${keyStore}`, "authorizer.class.name="],
  }
}

/** The store discards the objects, because a real one does not use the broker's disk. It ends with the benchmark. */
export async function objectStore(): Promise<Extras> {
  const port = await freePort()
  const program = fileURLToPath(new URL("./discarding-store.js", import.meta.url))
  await new RunningTool("the object store", start(process.execPath, [program, String(port)])).printed(/^ready$/m)
  const store = [
    "s3.bucket.name=events",
    "s3.region=us-east-1",
    `s3.endpoint.url=http://${host}:${port}`,
    "s3.proxy.url=none",
    "aws.access.key.id=bench",
    "aws.secret.access.key=bench",
  ]
  return {
    settings: [
      "remote.log.storage.system.enable=true",
      "remote.log.manager.task.interval.ms=100",
      "rlmm.config.remote.log.metadata.topic.num.partitions=1",
      ...store.map((setting) => `rsm.config.storage.${setting}`),
    ],
  }
}
