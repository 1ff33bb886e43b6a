import type { Provider } from "@openfeature/server-sdk";
import type { Mirror } from "./index.js";

/** A provider whose flags are the keys of the mirror, without its prefix. It never closes the mirror. */
export function openFeatureProvider(mirror: Mirror): Provider;
