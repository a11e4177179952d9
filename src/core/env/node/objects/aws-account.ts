/**
 * Finds the credentials and the region for S3: in the settings or their file, in the variables of the process, or in
 * `~/.aws`. Roles, single sign-on and the credentials of a machine need the package `@aws-sdk/credential-providers`.
 */
import { readFile } from "node:fs/promises"
import { homedir } from "node:os"
import { unbundledRequire } from "../../../base/optional-packages.js"
import { decodeText, NotUtf8Error } from "../../../base/text-encoding.js"
import { ObjectStoreError, type S3Settings } from "../../objects.js"
import type { Credentials } from "./signature.js"

export type CredentialProvider = () => Promise<Credentials>

export interface AccountSources {
  readonly variables: Readonly<Record<string, string | undefined>>
  home(): string
  /** Undefined: the package is not installed. */
  loadProvider(): CredentialProvider | undefined
}

export interface Account {
  readonly credentials: Credentials
  readonly region: string
  /** Where the credentials are from, for messages. */
  readonly origin: string
}

const providersPackage = "@aws-sdk/credential-providers"

export const processSources: AccountSources = {
  variables: process.env,
  home: homedir,
  loadProvider() {
    const load = unbundledRequire()
    try {
      load.resolve(providersPackage)
    } catch {
      return undefined
    }
    return (load(providersPackage) as { fromNodeProviderChain(): CredentialProvider }).fromNodeProviderChain()
  },
}

/** Other programs renew the files, and the package renews credentials five minutes before they expire. */
const keptMs = 60_000

export class AwsAccount {
  #found: Promise<Account> | undefined
  #foundAtMs = 0
  #provider: CredentialProvider | undefined
  #lastOfFile: Credentials | undefined

  constructor(
    private readonly settings: S3Settings,
    private readonly sources: AccountSources,
  ) {}

  get(): Promise<Account> {
    if (this.#found === undefined || performance.now() - this.#foundAtMs > keptMs) {
      this.#foundAtMs = performance.now()
      this.#found = this.#find()
      this.#found.catch(() => this.forget())
    }
    return this.#found
  }

  /** The next `get` searches again. */
  forget(): void {
    this.#found = undefined
    this.#provider = undefined
  }

  async #find(): Promise<Account> {
    const { settings, sources } = this
    const { variables } = sources
    const name = variables.AWS_PROFILE || "default"
    const ownRegion = settings.region || variables.AWS_REGION || variables.AWS_DEFAULT_REGION
    const ofVariables = keysOf(
      variables.AWS_ACCESS_KEY_ID,
      variables.AWS_SECRET_ACCESS_KEY,
      variables.AWS_SESSION_TOKEN,
    )
    const needsProfile = !ownRegion || !(settings.credentials || settings.credentialsFile || ofVariables)
    const read = async (variable: string, file: string, section: string): Promise<Record<string, string>> => {
      let path = variables[variable]
      try {
        path ||= `${sources.home()}/.aws/${file}`
        return sectionOf(decodeText(await readFile(path)), section)
      } catch (error) {
        if (needsProfile && error instanceof NotUtf8Error)
          throw new ObjectStoreError("credentials", `${path} cannot be read: ${error.message}`)
        return {}
      }
    }
    const profile: Record<string, string | undefined> = {
      ...(await read("AWS_CONFIG_FILE", "config", name === "default" ? name : `profile ${name}`)),
      ...(await read("AWS_SHARED_CREDENTIALS_FILE", "credentials", name)),
    }
    const region = ownRegion || profile.region || "us-east-1"
    const ofProfile = keysOf(profile.aws_access_key_id, profile.aws_secret_access_key, profile.aws_session_token)
    if (settings.credentials) return { region, credentials: settings.credentials, origin: "rsm.config.storage.aws.*" }
    const file = settings.credentialsFile
    if (file) return { region, credentials: await this.#ofFile(file), origin: `the file ${file}` }
    if (ofVariables) return { region, credentials: ofVariables, origin: "the variable AWS_ACCESS_KEY_ID" }
    // The keys of a profile with a role are only for getting the role.
    if (ofProfile && !profile.role_arn) return { region, credentials: ofProfile, origin: `the AWS profile ${name}` }
    return { region, credentials: await this.#provided(), origin: providersPackage }
  }

  /** While another program replaces the file, its last keys count. */
  async #ofFile(path: string): Promise<Credentials> {
    let reason = "it needs aws.access.key.id and aws.secret.access.key"
    const text = await readFile(path)
      .then(decodeText)
      .catch((error: Error) => {
        reason = error.message
        return ""
      })
    const lines = text.matchAll(/^\s*(?:rsm\.config\.storage\.)?aws\.([a-z.]+)[ \t]*[=: \t](.*)$/gm)
    const values = new Map([...lines].map(([, name, value]) => [name, value!.trim().replace(/\\(.)/g, "$1")]))
    const keys = keysOf(values.get("access.key.id"), values.get("secret.access.key"), values.get("session.token"))
    this.#lastOfFile = keys ?? this.#lastOfFile
    if (this.#lastOfFile !== undefined) return this.#lastOfFile
    throw new ObjectStoreError("credentials", `the file ${path} gives no credentials: ${reason}`)
  }

  async #provided(): Promise<Credentials> {
    let reason = `for roles and single sign-on, install the package ${providersPackage}`
    try {
      this.#provider ??= this.sources.loadProvider()
      if (this.#provider !== undefined) return await this.#provider()
    } catch (error) {
      reason = `${providersPackage} reports: ${(error as Error).message}`
    }
    throw new ObjectStoreError(
      "credentials",
      `there are no credentials. Set rsm.config.storage.aws.access.key.id and rsm.config.storage.aws.secret.access.key, or the variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or write ~/.aws/credentials; ${reason}`,
    )
  }
}

const keysOf = (accessKeyId?: string, secretAccessKey?: string, sessionToken?: string): Credentials | undefined =>
  accessKeyId && secretAccessKey ? { accessKeyId, secretAccessKey, sessionToken } : undefined

/** The values in one section of an INI file. */
function sectionOf(text: string, wanted: string): Record<string, string> {
  const values: Record<string, string> = {}
  let section: string | undefined
  for (const line of text.split(/\r?\n/).map((each) => each.replace(/(^|\s)[#;].*/, "").trim())) {
    section = /^\[(.*)\]$/.exec(line)?.[1]?.trim() ?? section
    const [, name, value] = /^(\w+)\s*=\s*(.*)$/.exec(line) ?? []
    if (section === wanted && name !== undefined) values[name.toLowerCase()] = value!
  }
  return values
}
