/** Sends requests to a schema registry without a client library, and without retries. */
import { expect } from "../work.js"

/** Longer than the time after which the registry gives up a change. */
const requestTimeoutMs = 40_000

export interface Answer {
  readonly status: number
  readonly body: unknown
}

export class RegistryHttp {
  constructor(readonly url: string) {}

  /** Errors: rejects if there is no answer. */
  async send(method: string, path: string, body?: object): Promise<Answer> {
    const response = await fetch(this.url + path, {
      method,
      headers: { "content-type": "application/vnd.schemaregistry.v1+json" },
      body: body === undefined ? null : JSON.stringify(body),
      signal: AbortSignal.timeout(requestTimeoutMs),
    })
    return { status: response.status, body: await response.json() }
  }

  /** Returns the body. Errors: rejects unless the status is 200. */
  async ok<T = unknown>(method: string, path: string, body?: object): Promise<T> {
    const answer = await this.send(method, path, body)
    expect(answer.status === 200, `${method} ${this.url}${path}: ${answer.status} ${JSON.stringify(answer.body)}`)
    return answer.body as T
  }

  /** Returns the id. Errors: like `ok`. */
  async register(subject: string, schema: object): Promise<number> {
    return (await this.ok<{ id: number }>("POST", `/subjects/${subject}/versions`, schema)).id
  }
}
