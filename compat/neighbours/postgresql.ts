/** Runs a PostgreSQL server with logical replication, in a temporary directory and on a free port of loopback. */
import { randomUUID } from "node:crypto"
import { chownSync, existsSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { RunningTool } from "../../verify/harness/running-tool.js"
import { expect, freePort, installed, onPath, run, runOk, start, temporaryDirectory } from "../work.js"

const condaPackage = "postgresql=18.6"

export interface Postgresql {
  readonly port: number
  readonly version: string
  /** Runs statements as the superuser, each in its own transaction. */
  sql(statements: string): Promise<void>
  stop(): Promise<void>
}

/** Returns the folder of the installed programs, or installs them into `home`, which the server's user can read. */
async function programsFolder(home: string): Promise<string> {
  if (onPath("pg_config")) {
    const { code, stdout } = await run("pg_config", ["--bindir"])
    if (code === 0 && existsSync(join(stdout.trim(), "postgres"))) return stdout.trim()
  }
  const prefix = join(home, "conda")
  const args = ["create", "-q", "-y", "-p", prefix, "-c", "conda-forge", condaPackage]
  await installed(join(prefix, "bin", "postgres"), "micromamba", args)
  return join(prefix, "bin")
}

/** PostgreSQL refuses to run as root. Undefined: it runs as the user of this process. */
async function serverUser(): Promise<{ uid: number; gid: number } | undefined> {
  if (process.getuid?.() !== 0) return undefined
  return { uid: Number(await runOk("id", ["-u", "nobody"])), gid: Number(await runOk("id", ["-g", "nobody"])) }
}

/** Resolves when the server accepts connections. Errors: `Skip`. */
export async function startPostgresql(): Promise<Postgresql> {
  const home = temporaryDirectory("postgresql")
  const programs = await programsFolder(home)
  const password = randomUUID()
  writeFileSync(join(home, "password"), password)
  const user = await serverUser()
  if (user !== undefined) for (const path of [join(home, "password"), home]) chownSync(path, user.uid, user.gid)
  const launch = (name: string, ...args: string[]): RunningTool =>
    new RunningTool(name, start(join(programs, name), ["-D", "data", ...args], { ...user, cwd: home, env: {} }))

  const initdb = launch(
    "initdb",
    "-U",
    "postgres",
    "-A",
    "scram-sha-256",
    "--pwfile=password",
    "-E",
    "UTF8",
    "--no-sync",
  )
  await initdb.until("it has ended", () => !initdb.isAlive)
  expect((await initdb.ended()) === 0, `initdb failed:\n${initdb.lastLines}`)
  const port = await freePort()
  const server = launch(
    "postgres",
    ...["--listen_addresses=127.0.0.1", `--port=${port}`, "--unix_socket_directories=", "--wal_level=logical"],
  )
  const [, version] = await server.printed(/starting PostgreSQL (\S+)[\s\S]*ready to accept connections/)
  const args = ["-qX", "-v", "ON_ERROR_STOP=1", `hostaddr=127.0.0.1 port=${port} user=postgres dbname=postgres`]
  return {
    port,
    version: version!,
    async sql(input: string): Promise<void> {
      await runOk(join(programs, "psql"), args, { input, env: { PGPASSWORD: password } })
    },
    async stop(): Promise<void> {
      await server.end("SIGQUIT")
    },
  }
}
