import assert from "node:assert/strict"
import { execSync, spawnSync } from "node:child_process"
import { createPrivateKey, X509Certificate } from "node:crypto"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { after, test } from "node:test"
import { fileURLToPath, pathToFileURL } from "node:url"
import { buildSync } from "esbuild"
import { everyNth } from "../../../../verify/harness/series.js"
import { createNodeEnv } from "../../env/node/index.js"
import { Der, encode, tags } from "./der.js"
import { createAuthority, issueCertificate } from "./issue-certificates.js"
import { readTlsMaterial } from "./material.js"

const { disk } = createNodeEnv()
const cwd = mkdtempSync(join(tmpdir(), "ottla-material-"))
after(() => rmSync(cwd, { recursive: true }))
const request = { name: "node", hosts: ["localhost"], nowMs: Date.now(), days: 1 }
const authority = await createAuthority({ ...request, name: "ca", days: 20_000 })
const { key, cert } = await issueCertificate(authority, request)

function file(name: string, content?: string | Buffer): string {
  if (content !== undefined) writeFileSync(join(cwd, name), content)
  return join(cwd, name)
}
file("ca.pem", authority.cert)
file("own.pem", key + cert)

const read = (settings: Record<string, string>) => readTlsMaterial(disk, (name) => settings[name.replace("ssl.", "")])
const shell = (line: string): Buffer => execSync(line, { cwd, stdio: "pipe" })
const needs = (program: string) => ({ skip: spawnSync(program, ["-help"]).error && `${program} is missing` })

test("a PEM file can have any order, comments, CRLF and a byte-order mark, and must be UTF-8", async () => {
  const text = `\ufeffBag Attributes\n${authority.cert}\n\n${cert}# key\n${key}`.replaceAll("\n", "\r\n")
  const material = await read({ "keystore.location": file("any.pem", Buffer.from(text)) })
  assert.deepEqual([material.key, material.cert, material.ca], [key, cert + authority.cert, undefined])
  const wide = file("wide.pem", Buffer.from(text, "utf16le"))
  await assert.rejects(read({ "keystore.location": wide }), /wide.pem: .* save it as UTF-8$/)
})

test("PEM in settings needs no line breaks, and its key can be encrypted", async () => {
  const encrypted = createPrivateKey(key).export({
    type: "pkcs8",
    format: "pem",
    cipher: "aes-256-cbc",
    passphrase: "sécret",
  })
  const settings = {
    "keystore.key": String(encrypted).replaceAll("\n", " "),
    "keystore.certificate.chain": cert.replaceAll("\n", ""),
    "truststore.certificates": (authority.cert + cert).replaceAll("\n", " "),
  }
  const material = await read({ ...settings, "key.password": "sécret" })
  assert.deepEqual([material.key, material.cert, material.ca], [key, cert, [authority.cert, cert]])
  await assert.rejects(read(settings), { message: "ssl.keystore.key: ssl.key.password is missing" })
  await assert.rejects(read({ ...settings, "key.password": "x" }), {
    message: "ssl.keystore.key: ssl.key.password is wrong",
  })
})

test("a half-written PEM file is refused", async () => {
  const text = authority.cert + cert
  for (let length = authority.cert.length + 1; length < text.length - 1; length += 7)
    await assert.rejects(
      read({ "truststore.location": file("half.pem", text.slice(0, length)) }),
      /half.pem: .*incomplete/,
    )
  await assert.rejects(read({ "truststore.location": file("half.pem", "") }), /no certificate/)
  await assert.rejects(read({ "keystore.location": file("half.pem", key) }), /no certificate/)
})

test("an error names the setting and the cause, and does not show a key", async () => {
  await assert.rejects(read({ "keystore.location": "none.pem" }), /location=none.pem: .*not exist.*working directory/)
  await assert.rejects(read({ "keystore.location": file("ca.pem") }), /no private key/)
  await assert.rejects(read({ "keystore.location": file("mixed.pem", authority.key + cert) }), /does not belong/)
  await assert.rejects(read({ "keystore.location": key }), /location: this must be a path; use ssl.keystore.key/)
  await assert.rejects(read({ "keystore.key": key }), /together/)
  await assert.rejects(read({ "truststore.location": "a", "truststore.certificates": cert }), /not both/)
})

test("old versions and weak suites are left out", async () => {
  const weak = "TLS_RSA_WITH_AES_128_CBC_SHA"
  assert.deepEqual(await read({ "cipher.suites": `${weak}, TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384` }), {
    minVersion: "TLSv1.2",
    maxVersion: "TLSv1.2",
    ciphers: "ECDHE-RSA-AES256-GCM-SHA384",
  })
  assert.equal((await read({ "enabled.protocols": "TLSv1.3,TLSv1" })).minVersion, "TLSv1.3")
  await assert.rejects(read({ "enabled.protocols": "TLSv1.1" }), /must contain TLSv1.2/)
  await assert.rejects(read({ "cipher.suites": weak }), /must contain one of TLS_AES/)
})

test("issued certificates pass the strict check of openssl", needs("openssl"), () => {
  for (const purpose of ["sslserver", "sslclient"])
    shell(`openssl verify -x509_strict -purpose ${purpose} -CAfile ca.pem own.pem`)
})

test("PKCS12 files of openssl are read, and their authorities are not trusted", needs("openssl"), async () => {
  const variants = [
    ["", "-certpbe AES-256-CBC"],
    ["sécret", "-certpbe AES-256-CBC"],
    ["sécret", "-certpbe PBE-SHA1-3DES -keypbe PBE-SHA1-3DES -macalg sha1"],
    ["secret", "-certpbe NONE -keypbe NONE -macalg sha512"],
    ["sécret", "-legacy"],
    ["", "-legacy"],
    ["secret", "-legacy -certpbe PBE-SHA1-RC2-128 -keypbe PBE-SHA1-RC2-40 -macalg sha224"],
    ["secret", "-nomac -certpbe AES-128-CBC"],
  ] as const
  for (const [password, options] of variants) {
    shell(`openssl pkcs12 -export -in own.pem -certfile ca.pem -out own.p12 -passout pass:${password} ${options}`)
    const settings = { "keystore.location": file("own.p12"), "keystore.password": password }
    const material = await read(settings)
    assert.deepEqual([material.key, material.cert, material.ca], [key, cert + authority.cert, undefined], options)
    await assert.rejects(read({ ...settings, "keystore.password": "x" }), /ssl.keystore.password is wrong/)
    file("own.p12", readFileSync(file("own.p12")).subarray(0, 500))
    await assert.rejects(read(settings), /incomplete/)
  }
})

test(
  "stores of keytool are read, and only JKS shows its certificates without a password",
  needs("keytool"),
  async () => {
    shell("keytool -genkeypair -keyalg RSA -dname CN=a -keystore keys.jks -storepass secret")
    assert.ok((await read({ "keystore.location": file("keys.jks"), "keystore.password": "secret" })).key)
    shell("keytool -importcert -noprompt -file ca.pem -keystore 'my trust.jks' -storetype JKS -storepass secret")
    assert.deepEqual((await read({ "truststore.location": file("my trust.jks") })).ca, [authority.cert])
    shell("keytool -importcert -noprompt -file ca.pem -keystore 'my trust.p12' -storepass secret")
    const settings = { "truststore.location": file("my trust.p12") }
    assert.deepEqual((await read({ ...settings, "truststore.password": "secret" })).ca, [authority.cert])
    await assert.rejects(read(settings), /ssl.truststore.password is missing/)
  },
)

/** Written by go-pkcs12 0.5.0 with the three profiles of cert-manager, and by keytool 17. All have the same key. */
const stores = ["go-rc2-*.p12", "go-des-*.p12", "go-modern-*.p12", "keytool-*.jks", "keytool-*.jceks"]
const testdata = "src/core/security/tls/testdata"

for (const store of everyNth(3, stores))
  test(`the stores ${store} are read, and wrong passwords and incomplete files are refused`, async () => {
    const settings = {
      "keystore.location": join(testdata, store.replace("*", "keys")),
      "truststore.location": join(testdata, store.replace("*", "trust")),
      "keystore.password": "secret",
      "truststore.password": "secret",
      "key.password": store.startsWith("keytool") ? "another" : "secret",
    }
    const material = await read(settings)
    assert.equal(new X509Certificate(material.cert!).subject, "CN=test")
    assert.deepEqual(material.ca, [material.cert])
    for (const name of ["keystore.password", "truststore.password", "key.password"])
      await assert.rejects(read({ ...settings, [name]: "x" }), new RegExp(`ssl.${name} is wrong`))
    const bytes = readFileSync(settings["keystore.location"])
    for (let length = bytes.length - 1; length > 4; length -= 61)
      await assert.rejects(
        read({ ...settings, "keystore.location": file("half", bytes.subarray(0, length)) }),
        /incomplete/,
      )
  })

test("a PKCS12 file can have values without a length and in pieces (BER)", async () => {
  const der = new Der(readFileSync(join(testdata, "go-rc2-keys.p12")))
  const open = (tag: number, ...parts: Buffer[]): Buffer =>
    Buffer.concat([Buffer.of(tag, 0x80), ...parts, Buffer.alloc(2)])
  const { content } = der.at(1, 1, 0)
  const pieces = [content.subarray(0, 99), content.subarray(99)].map((piece) => encode(tags.octetString, piece))
  const body = open(tags.sequence, der.at(1, 0).bytes, open(tags.explicit, open(0x24, ...pieces)))
  const path = file("ber.p12", open(tags.sequence, der.at(0).bytes, body, der.at(2).bytes))
  assert.ok((await read({ "keystore.location": path, "keystore.password": "secret" })).key)
})

test(
  "a PEM key can have an old encryption, and an unknown one is not called a wrong password",
  needs("openssl"),
  async () => {
    const readWith = (algorithm: string, password: string) => {
      const pem = shell(
        `openssl pkcs8 -topk8 -in own.pem -v1 ${algorithm} -passout pass:secret -provider legacy -provider default`,
      )
      return read({ "keystore.location": file("old.pem", pem + cert), "key.password": password })
    }
    for (const algorithm of ["PBE-MD5-DES", "PBE-SHA1-RC2-40", "PBE-SHA1-3DES"]) {
      assert.equal((await readWith(algorithm, "secret")).key, key)
      await assert.rejects(readWith(algorithm, "x"), /ssl.key.password is wrong/)
    }
    await assert.rejects(readWith("PBE-SHA1-RC4-128", "secret"), /rare algorithm/)
  },
)

test("a bundle of ES modules reads PKCS12", async () => {
  const outfile = file("bundle.mjs")
  const entryPoints = [fileURLToPath(new URL("pkcs12.js", import.meta.url))]
  buildSync({ entryPoints, outfile, bundle: true, platform: "node", format: "esm" })
  const { readPkcs12 }: typeof import("./pkcs12.js") = await import(pathToFileURL(outfile).href)
  assert.equal(readPkcs12(readFileSync(join(testdata, "go-rc2-keys.p12")), "secret").certificates.length, 1)
})
