/**
 * Uploads segments with the credentials of a role, from the packages that deploy/Dockerfile installs.
 *
 * The bucket and the services that give credentials are mocks on loopback. The instance metadata service is off.
 */
import assert from "node:assert/strict"
import { once } from "node:events"
import { cpSync } from "node:fs"
import { createServer } from "node:http"
import { join } from "node:path"
import { text } from "node:stream/consumers"
import { S3Double } from "../../src/core/env/node/objects/fixtures/s3-double.js"
import { readyLine } from "../../verify/harness/broker-process.js"
import { freePort, repository, run, Skip, tail, temporaryDirectory } from "../work.js"
import { Host, imageCommand, type Variables } from "./hosts.js"

const token = "token-of-the-pod"
const tokenFile = "/var/run/secrets/token"

/** Answers like STS to a POST, and like the agent of EKS Pod Identity to a GET. */
const credentialService = () =>
  createServer(async (request, response) => {
    const Expiration = new Date(Date.now() + 3_600_000).toISOString()
    const keys = { AccessKeyId: "the-key", SecretAccessKey: "the-secret", Expiration }
    const given = new URLSearchParams(await text(request)).get("WebIdentityToken") ?? request.headers.authorization
    if (given !== token) return void response.writeHead(403).end()
    if (request.method === "GET") return void response.end(JSON.stringify({ ...keys, Token: "session" }))
    const fields = Object.entries({ ...keys, SessionToken: "session" }).map(([name, it]) => `<${name}>${it}</${name}>`)
    const action = "AssumeRoleWithWebIdentity"
    response.end(
      `<${action}Response><${action}Result><Credentials>${fields.join("")}</Credentials></${action}Result></${action}Response>`,
    )
  })

async function imagePackages(): Promise<string> {
  const folder = temporaryDirectory("image")
  cpSync(join(repository, "deploy/image"), folder, { recursive: true })
  const { code, stderr } = await run("npm", ["ci", "--prefix", folder, "--ignore-scripts", "--no-audit"])
  if (code !== 0) throw new Skip(`npm could not install the packages of the image: ${tail(stderr, 2)}`)
  return join(folder, "node_modules")
}

async function upload(packages: string, role: Variables): Promise<void> {
  const [bucket, host] = [await S3Double.start(), new Host("broker", "127.0.0.1", [])]
  const sessions = new Set<unknown>()
  bucket.proof = "md5"
  bucket.fault = (_, { headers }) => void sessions.add(headers["x-amz-security-token"])
  host.copy(packages, "/opt/node_modules")
  host.write(tokenFile, token)
  host.write("/etc/hosts", "127.0.0.1 localhost broker\n")
  for (const path of ["/tmp", "/var/lib/kafka/data"]) host.addVolume(path)
  const bootstrap = `127.0.0.1:${await freePort()}`
  const node = host.start(imageCommand, {
    ...role,
    AWS_EC2_METADATA_DISABLED: "true",
    AWS_REGION: bucket.settings.region!,
    KAFKA_LISTENERS: `PLAINTEXT://${bootstrap}`,
    KAFKA_OTTLA_HTTP_LISTENERS: `http://127.0.0.1:${await freePort()}`,
    KAFKA_REMOTE_LOG_STORAGE_SYSTEM_ENABLE: "true",
    KAFKA_REMOTE_LOG_MANAGER_TASK_INTERVAL_MS: "200",
    KAFKA_LOG_RETENTION_CHECK_INTERVAL_MS: "200",
    KAFKA_LOG_INITIAL_TASK_DELAY_MS: "0",
    KAFKA_RLMM_CONFIG_REMOTE_LOG_METADATA_TOPIC_NUM_PARTITIONS: "1",
    KAFKA_RSM_CONFIG_STORAGE_S3_BUCKET_NAME: bucket.settings.bucket,
    KAFKA_RSM_CONFIG_STORAGE_S3_ENDPOINT_URL: bucket.settings.endpoint!,
  })
  try {
    await node.printed(readyLine)
    const steps = "ottla topic create t -c remote.storage.enable=true -c local.retention.ms=1; echo a | ottla produce t"
    await host.run(["sh", "-ec", steps], { OTTLA_BOOTSTRAP: bootstrap })
    await node.until("a segment is uploaded", () => [...bucket.objects.keys()].some((key) => key.endsWith(".seg")))
    assert.deepEqual([...sessions], ["session"])
  } finally {
    await node.kill()
    bucket.close()
  }
}

export async function useAwsRoles(): Promise<string> {
  if (process.getuid?.() !== 0) throw new Skip("not root")
  const [packages, port, service] = [await imagePackages(), await freePort(), credentialService()]
  await once(service.listen(port, "127.0.0.1"), "listening")
  const url = `http://127.0.0.1:${port}`
  try {
    await upload(packages, {
      AWS_ROLE_ARN: "arn:aws:iam::123456789012:role/ottla",
      AWS_WEB_IDENTITY_TOKEN_FILE: tokenFile,
      AWS_ENDPOINT_URL_STS: url,
    })
    await upload(packages, {
      AWS_CONTAINER_CREDENTIALS_FULL_URI: url,
      AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: tokenFile,
    })
    return "segments uploaded with a web identity and with the credentials of a container"
  } finally {
    service.close().closeAllConnections()
  }
}
