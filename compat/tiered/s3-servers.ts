/**
 * Installs and runs real S3 servers: MinIO and SeaweedFS from conda-forge, versitygw from its Go module.
 *
 * A server has one bucket, and keeps its port and its data when it is killed and started again.
 */
import type { ChildProcess } from "node:child_process"
import { once } from "node:events"
import { closeSync, mkdirSync, openSync, readFileSync, rmSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { processSources } from "../../src/core/env/node/objects/aws-account.js"
import { readText, S3Requests } from "../../src/core/env/node/objects/s3-requests.js"
import { S3Store, s3Limits } from "../../src/core/env/node/objects/s3-store.js"
import { sourceOf } from "../../src/core/env/objects.conformance.js"
import type { S3Settings } from "../../src/core/env/objects.js"
import { atEnd, expect, freePort, installed, start, tail, temporaryDirectory, workDirectory } from "../work.js"

const credentials = { accessKeyId: "ottla-compat", secretAccessKey: "ottla-compat-secret" }
const readyMsMax = 60_000
const silent = { log() {} }

interface Product {
  readonly version: string
  /** Returns the path of the program. Errors: `Skip`. */
  install(): Promise<string>
  args(port: number, data: string): Promise<string[]>
}

function fromConda(name: string, version: string, program: string): Pick<Product, "version" | "install"> {
  const folder = join(workDirectory, name)
  const args = ["create", "-q", "-y", "-p", folder, "-c", "conda-forge", `${name}=${version}`]
  return { version, install: () => installed(join(folder, "bin", program), "micromamba", args) }
}

export const s3Products = {
  minio: {
    ...fromConda("minio-server", "2025.01.20.14.49.07", "minio"),
    args: async (port, data) => ["server", "--quiet", "--address", `127.0.0.1:${port}`, data],
  },
  seaweedfs: {
    ...fromConda("seaweedfs", "4.18", "weed"),
    async args(port, data) {
      const ports = [`-s3.port=${port}`, "-s3.port.iceberg=0"]
      for (const part of ["master", "volume", "filer", "s3"]) {
        const grpcPort = await freePort()
        ports.push(`-${part}.port.grpc=${grpcPort}`, ...(part === "s3" ? [] : [`-${part}.port=${await freePort()}`]))
        atEnd(() => rmSync(`/tmp/seaweedfs-${part}-grpc-${grpcPort}.sock`, { force: true }))
      }
      return [
        ...[
          "server",
          "-s3",
          "-ip=127.0.0.1",
          `-dir=${data}`,
          ...ports,
          "-master.peers=none",
          "-master.telemetry=false",
        ],
        ...["-volume.max=100", "-master.volumeSizeLimitMB=1000"],
        ...[`-filer.localSocket=${data}/filer.sock`, `-s3.localSocket=${data}/s3.sock`],
      ]
    },
  },
  versitygw: {
    version: "1.8.0",
    install: () =>
      installed(
        join(workDirectory, "versitygw", "versitygw"),
        "go",
        ["install", "github.com/versity/versitygw/cmd/versitygw@v1.8.0"],
        { GOBIN: join(workDirectory, "versitygw") },
      ),
    args: async (port, data) => ["--port", `127.0.0.1:${port}`, "--quiet", "posix", data],
  },
} satisfies Record<string, Product>

export type S3Product = keyof typeof s3Products

const { accessKeyId, secretAccessKey } = credentials
const variables = {
  MINIO_ROOT_USER: accessKeyId,
  MINIO_ROOT_PASSWORD: secretAccessKey,
  // Without a key, it refuses to encrypt objects.
  MINIO_KMS_SECRET_KEY: `ottla-key:${Buffer.alloc(32, 1).toString("base64")}`,
  MINIO_BROWSER: "off",
  MINIO_UPDATE: "off",
  AWS_ACCESS_KEY_ID: accessKeyId,
  AWS_SECRET_ACCESS_KEY: secretAccessKey,
  ROOT_ACCESS_KEY: accessKeyId,
  ROOT_SECRET_KEY: secretAccessKey,
}

export class S3Server {
  #child: ChildProcess | undefined

  private constructor(
    readonly port: number,
    private readonly folder: string,
    private readonly program: string,
    private readonly args: readonly string[],
  ) {}

  static async start(name: S3Product, folder = temporaryDirectory(name)): Promise<S3Server> {
    const program = await s3Products[name].install()
    const port = await freePort()
    mkdirSync(join(folder, "data"))
    const server = new S3Server(port, folder, program, await s3Products[name].args(port, join(folder, "data")))
    await server.start(true)
    return server
  }

  get pid(): number {
    return this.#child!.pid!
  }

  /** `port` can be that of a proxy. */
  settings(port = this.port): S3Settings {
    const endpoint = `http://127.0.0.1:${port}`
    return {
      kind: "s3",
      bucket: "events",
      region: "us-east-1",
      endpoint,
      isPathStyle: undefined,
      credentials,
      proxy: "none",
    }
  }

  brokerSettings(port = this.port): Record<string, string> {
    const { bucket, region, endpoint } = this.settings(port)
    return {
      "remote.log.storage.system.enable": "true",
      "rsm.config.storage.s3.bucket.name": bucket,
      "rsm.config.storage.s3.region": region!,
      "rsm.config.storage.s3.endpoint.url": endpoint!,
      "rsm.config.storage.s3.proxy.url": "none",
      "rsm.config.storage.aws.access.key.id": accessKeyId,
      "rsm.config.storage.aws.secret.access.key": secretAccessKey,
    }
  }

  open(changes: Partial<S3Settings> = {}): S3Store {
    return new S3Store({ ...this.settings(), ...changes }, silent)
  }

  /** Resolves when the bucket accepts an object. */
  async start(isNew = false): Promise<void> {
    const logPath = join(this.folder, "output")
    const log = openSync(logPath, "a")
    const env = { PATH: process.env.PATH, HOME: this.folder, ...variables }
    const child = start(this.program, this.args, { cwd: this.folder, env, stdio: ["ignore", log, log] })
    this.#child = child
    closeSync(log)
    const requests = new S3Requests(this.settings(), silent, { ...s3Limits, triesMax: 1 }, processSources)
    const store = new S3Store(this.settings(), silent, { ...s3Limits, triesMax: 1 })
    const call = { what: "create the bucket", signal: new AbortController().signal }
    for (let needsBucket = isNew, deadlineMs = Date.now() + readyMsMax; ; await sleep(100)) {
      try {
        if (needsBucket) await requests.send(call, { method: "PUT", body: [], read: readText })
        needsBucket = false
        await store.delete("ready")
        await store.put("ready", sourceOf(Buffer.alloc(100_000)))
        await store.delete("ready")
        break
      } catch (error) {
        const mayStillStart = child.exitCode === null && Date.now() < deadlineMs
        expect(mayStillStart, `${this.program} is not ready: ${error}\n${tail(readFileSync(logPath, "utf8"))}`)
      }
    }
    requests.close()
    store.close()
  }

  async kill(): Promise<void> {
    const child = this.#child!
    if (child.exitCode !== null || child.signalCode !== null) return
    child.kill("SIGKILL")
    await once(child, "exit")
  }
}
