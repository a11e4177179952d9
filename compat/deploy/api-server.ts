/** Runs kube-apiserver and etcd on loopback. They check and store objects, but nothing starts pods. */
import { randomUUID } from "node:crypto"
import { once } from "node:events"
import { writeFileSync } from "node:fs"
import { request } from "node:https"
import { join } from "node:path"
import { text } from "node:stream/consumers"
import { createAuthority, issueCertificate } from "../../src/core/security/tls/issue-certificates.js"
import { RunningTool } from "../../verify/harness/running-tool.js"
import { hangMs } from "../../verify/harness/until.js"
import { expect, freePort, runOk, start, temporaryDirectory } from "../work.js"
import { program } from "./programs.js"

export interface ApiServer {
  readonly port: number
  readonly ca: string
  /** Rejects unless the status is 2xx. */
  call<T>(method: string, path: string, body?: object): Promise<T>
  helm(...args: string[]): Promise<string>
}

const host = "127.0.0.1"
const flags = (values: object): string[] => Object.entries(values).map(([name, value]) => `--${name}=${value}`)

export async function withApiServer<T>(use: (server: ApiServer) => Promise<T>): Promise<T> {
  const [helm, etcd, apiServer] = [await program("helm"), await program("etcd"), await program("kube-apiserver")]
  const home = temporaryDirectory("kubernetes")
  const file = (name: string, content: string): string => {
    writeFileSync(join(home, name), content, { mode: 0o600 })
    return join(home, name)
  }
  const validity = { nowMs: Date.now(), days: 90 }
  const authority = await createAuthority({ name: "ca", ...validity })
  const { key, cert } = await issueCertificate(authority, { name: "api", hosts: [host], ...validity })
  const [port, token, ca] = [await freePort(), randomUUID(), authority.cert]
  const [clients, peers] = [`http://${host}:${await freePort()}`, `http://${host}:${await freePort()}`]
  const storeFlags = flags({
    "data-dir": join(home, "etcd"),
    "listen-client-urls": clients,
    "advertise-client-urls": clients,
    "listen-peer-urls": peers,
    "initial-advertise-peer-urls": peers,
    "initial-cluster": `default=${peers}`,
  })
  const serverFlags = flags({
    "etcd-servers": clients,
    "bind-address": host,
    "advertise-address": host,
    "secure-port": port,
    "endpoint-reconciler-type": "none",
    "service-cluster-ip-range": "10.0.0.0/24",
    "authorization-mode": "RBAC",
    "token-auth-file": file("tokens", `${token},admin,1,system:masters\n`),
    "tls-cert-file": file("cert", cert),
    "tls-private-key-file": file("key", key),
    "service-account-issuer": `https://${host}:${port}`,
    "service-account-key-file": join(home, "cert"),
    "service-account-signing-key-file": join(home, "key"),
  })
  const config = JSON.stringify({
    clusters: [
      { name: "own", cluster: { server: `https://${host}:${port}`, "certificate-authority": file("ca", ca) } },
    ],
    users: [{ name: "own", user: { token } }],
    contexts: [{ name: "own", context: { cluster: "own", user: "own" } }],
  })
  const helmFlags = flags({
    kubeconfig: file("config", config),
    "kube-context": "own",
    "kube-apiserver": `https://${host}:${port}`,
  })
  async function call<Answer>(method: string, path: string, body?: object): Promise<Answer> {
    const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" }
    const sent = request({ host, port, path, method, headers, ca, signal: AbortSignal.timeout(hangMs) })
    const [response] = await once(sent.end(JSON.stringify(body)), "response")
    const answer = await text(response)
    expect(response.statusCode < 300, `${method} ${path}: ${answer}`)
    return JSON.parse(answer === "ok" ? "true" : answer)
  }
  const store = new RunningTool("etcd", start(etcd, storeFlags))
  const server = new RunningTool("kube-apiserver", start(apiServer, serverFlags))
  try {
    await server.until("it is ready", () => call("GET", "/readyz").catch(() => false), hangMs, 500)
    return await use({
      port,
      ca,
      call,
      helm: (...args) => runOk(helm, [...args, ...helmFlags], { env: { HOME: home } }),
    })
  } finally {
    await Promise.all([server.kill(), store.kill()])
  }
}
