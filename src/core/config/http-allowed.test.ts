import assert from "node:assert/strict"
import { test } from "node:test"
import { loadServerConfig } from "./server-config.js"

const load = (hosts: string, origins: string) =>
  loadServerConfig({
    overrides: {
      "controller.listener.names": "CONTROLLER",
      "ottla.http.allowed.hosts": hosts,
      "ottla.http.allowed.origins": origins,
    },
  })

test("allowed hosts and origins get the form in which browsers send them", () => {
  assert.deepEqual(load("", "").config!.httpAllowed, { hosts: [], origins: [] })
  const origins = "HTTPS://App.example:443/, http://localhost:5173, https://*.a.example, http://[::1]:80"
  assert.deepEqual(load("Dash.example, *.a.example, 192.0.2.1, [2001:db8::1]", origins).config!.httpAllowed, {
    hosts: ["dash.example", "*.a.example", "192.0.2.1", "[2001:db8::1]"],
    origins: ["https://app.example", "http://localhost:5173", "https://*.a.example", "http://[::1]"],
  })
})

test("a value that is malformed or stands for every site is an error that names the setting and an example", () => {
  for (const host of ["*", "*.com", "*.0.2.1", "a.*.example", "a.example:80", "http://a.example", ".example", "a b"])
    assert.match(load(host, "").errors.join(), /^ottla\.http\.allowed\.hosts: .* for example /, host)
  for (const origin of [
    ...["*", "null", "a.example", "https://*", "https://*.com", "ftp://a.example"],
    ...["https://a.example/app", "https://a.example:99999", "https://user@a.example"],
  ])
    assert.match(load("", origin).errors.join(), /^ottla\.http\.allowed\.origins: .* for example /, origin)
})
