/**
 * Declares the options whose credentials can be functions.
 *
 * The types of the options themselves have only values, because programs read passwords and certificates from them.
 */
import type { SaslLogin } from "../../core/security/connection-security.js"
import type { OrFunction } from "../../core/security/renewal.js"
import type { RegistryClient } from "../schema/registry-client.js"

type CredentialName = "username" | "password" | "ca" | "cert" | "key" | "pfx" | "passphrase"

type Unchanged = readonly unknown[] | (() => unknown) | SaslLogin | RegistryClient

/** These options with functions for user names, passwords and certificates, as in `Renewable<ClientOptions>`. */
export type Renewable<Options> = Options extends Unchanged
  ? Options
  : {
      [Name in keyof Options]: Name extends CredentialName
        ? OrFunction<Options[Name]>
        : Name extends "tls" | "sasl" | "registry"
          ? Renewable<Options[Name]>
          : Options[Name]
    }
