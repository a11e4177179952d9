/** Reads and writes the folder of a secured cluster. Errors: CommandError, and those of the file system. */
import { createPrivateKey, X509Certificate } from "node:crypto"
import * as fs from "node:fs"
import { basename, dirname, join } from "node:path"
import * as v from "valibot"
import type { KeyAndCertificate } from "../../../core/security/tls/issue-certificates.js"
import { readText } from "../../command/connection/client-properties.js"
import { CommandError, NotFoundError } from "../../command/errors.js"
import type { PlannedNode } from "./nodes.js"

/** Contents by relative path. */
export type Files = Readonly<Record<string, string>>

export interface Cluster {
  readonly authority: KeyAndCertificate
  readonly nodes: readonly PlannedNode[]
  /** `delegation.token.secret.key`, which must be the same on all nodes. */
  readonly tokenKey: string
}

const nodeList = v.array(v.object({ id: v.number(), host: v.string(), port: v.number(), isController: v.boolean() }))

export const nodesText = (nodes: readonly PlannedNode[]): string => `${JSON.stringify(nodes, undefined, 2)}\n`

export function readCluster(folder: string): Cluster {
  const read = <T>(name: string, parse: (text: string) => T): T => {
    const path = join(folder, name)
    if (fs.statSync(path, { throwIfNoEntry: false }) === undefined)
      throw new NotFoundError(`${path} does not exist; give --dir the folder that \`ottla security init\` has created`)
    const text = readText(path)
    try {
      return parse(text)
    } catch {
      throw new CommandError(`${path} is damaged`)
    }
  }
  const key = read("ca.key", createPrivateKey)
  const certificate = read("ca.pem", (text) => new X509Certificate(text))
  if (!certificate.checkPrivateKey(key)) throw new CommandError(`${join(folder, "ca.key")} does not belong to ca.pem`)
  return {
    authority: { cert: String(certificate), key: String(key.export({ type: "pkcs8", format: "pem" })) },
    tokenKey: read("token.key", (text) => v.parse(v.pipe(v.string(), v.trim(), v.regex(/^\S+$/)), text)),
    nodes: read("nodes.json", (text) => v.parse(nodeList, JSON.parse(text))),
  }
}

/** Undefined: the file does not exist, for example because the folder of its node was moved to its host. */
export const readProperties = (path: string): string | undefined => (fs.existsSync(path) ? readText(path) : undefined)

export function createFolder(folder: string, files: Files): void {
  if (fs.existsSync(folder) && fs.readdirSync(folder).length > 0)
    throw new CommandError(`${folder} exists and is not empty; nothing was changed`)
  for (const [name, text] of Object.entries(files)) createFile(join(folder, name), text)
}

function createFile(path: string, text: string): void {
  fs.mkdirSync(dirname(path), { recursive: true })
  fs.writeFileSync(path, text, { flag: "wx", mode: basename(path) === "ca.pem" ? 0o644 : 0o600, flush: true })
}

/** A reader sees the old or the new content. Owner and permissions stay, because the node can run as another user. */
export function replaceFile(path: string, text: string): void {
  const old = fs.statSync(path, { throwIfNoEntry: false })
  const temporary = `${path}.${process.pid}.new`
  try {
    createFile(temporary, text)
    if (old !== undefined) {
      fs.lchownSync(temporary, old.uid, old.gid)
      fs.chmodSync(temporary, old.mode)
    }
    fs.renameSync(temporary, path)
  } finally {
    fs.rmSync(temporary, { force: true })
  }
}
