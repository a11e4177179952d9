/** Declares the flags of `ottla gateway` for proxies and browsers. `--help` loads this file, so it must stay small. */
import { texts } from "./flags.js"

export interface AllowedFlags {
  readonly allowedHosts?: readonly string[]
  readonly allowedOrigins?: readonly string[]
}

export const allowedFlags = {
  allowedHosts: texts("names", "Host names that a proxy forwards, separated by commas, such as kafka.example.com"),
  allowedOrigins: texts(
    "origins",
    "Origins of pages that may use the API, separated by commas, such as https://app.example.com",
  ),
} as const
