/**
 * Mounts the registry in an HTTP API. Its code is loaded and its topic is opened with the first request, so an unused
 * registry does not delay the start.
 */
import type { Lookup } from "../../client/cluster/lookup.js"
import type { Env } from "../../core/env/env.js"
import type { Mount, MountedRequest } from "../../core/http/mount.js"
import { type Problem, stopping } from "../../core/http/problem.js"
import { plainProblem } from "../../core/http/route.js"
import type { SimpleAnswer } from "../../core/http/simple-requests.js"
import type { RegistryApi } from "./api.js"
import { errors, RegistryError, registryMediaType } from "./errors.js"
import type { RegistryStore, StoreOptions } from "./store.js"
import type { CallerAudit } from "../../core/security/audit.js"

const ownPaths = /^\/(?:$|\/?(?:schemas|subjects|compatibility|config|mode|contexts|associations|v1\/metadata)(?:\/|$))/
const probePaths = /^(?:\/v1)?\/(?:healthz|readyz|metrics)$/
/** Looks up a schema, or tests its compatibility. */
const questionPaths = /^(?:\/contexts\/[^/]+)?\/(?:subjects\/[^/]+\/?$|compatibility\/)/

/** Whether a request cannot change the registry. */
export const onlyReads = ({ method, path }: MountedRequest): boolean =>
  method === "GET" || method === "HEAD" || (method === "POST" && questionPaths.test(path))

let code: typeof import("./api.js") | undefined

/** Call it before a simulation that uses the registry: the simulator does not wait for an import. */
export const loadRegistryCode = async () => (code ??= await import("./api.js"))

/** A store that several callers can share. */
export class LazyStore {
  #store: RegistryStore | undefined
  #isClosed = false

  constructor(
    private readonly env: Env,
    private readonly options: StoreOptions,
  ) {}

  /** The code must be loaded. Errors: Problem after `close`. */
  open(): RegistryStore {
    if (this.#isClosed) throw stopping()
    return (this.#store ??= new code!.RegistryStore(this.env, this.options))
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#store?.close()
  }
}

export interface MountOptions {
  readonly store: LazyStore
  /** It has the login of the caller. Undefined: the cluster has no security. */
  readonly caller: Lookup | undefined
  readonly audit?: CallerAudit | undefined
  readonly version: string
  /** There is no other API on the port. */
  readonly isAlone: boolean
}

export class RegistryMount implements Mount {
  readonly name = "schema registry"
  #api: RegistryApi | undefined

  constructor(
    private readonly env: Env,
    private readonly options: MountOptions,
  ) {}

  owns(path: string, header: MountedRequest["header"]): boolean {
    if (this.options.isAlone) return !probePaths.test(path)
    return ownPaths.test(path) || header("accept")?.includes("vnd.schemaregistry") === true
  }

  answer(request: MountedRequest): Promise<SimpleAnswer> {
    return this.#api?.answer(request) ?? this.#open().then((api) => api.answer(request))
  }

  /** An object that is replaced when ids may have got other schemas. It is at most a second old. */
  async history(): Promise<object | undefined> {
    if (code === undefined) await loadRegistryCode()
    const store = this.options.store.open()
    return store.recent ?? (await store.newest()).state
  }

  async #open(): Promise<RegistryApi> {
    const { RegistryApi } = await loadRegistryCode()
    const { store, caller, version, audit } = this.options
    return (this.#api ??= new RegistryApi(this.env, store.open(), caller, version, audit))
  }

  refusal(problem: Problem): SimpleAnswer {
    const { detail, remedy } = problem.body
    const message = remedy === undefined ? detail : `${detail}; ${remedy}`
    const error = problem.status === 413 ? errors.tooLarge() : new RegistryError(problem.status, message)
    const headers = { ...plainProblem(problem).headers, "content-type": registryMediaType }
    return { status: error.status, headers, body: error.body() }
  }
}
