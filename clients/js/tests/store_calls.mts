// Each style of calling the session stores that a release has accepted. clients/testing/check_types.js compiles this.

import { promisify } from "node:util";
import session, { type SessionData, type Store } from "express-session";
import { Client } from "tidemark";
import { sessionStore } from "tidemark/express";
import { sessionStore as fastifyStore } from "tidemark/fastify";

const store = sessionStore(session, new Client());
declare const data: SessionData;
declare function expect<T>(value: T): void;

expect<Store>(store);
store.get("id", (error, found) => expect<SessionData | null | undefined>(found));
store.set("id", data, (error) => error);
store.touch?.("id", data, () => {});
store.destroy("id", (error) => error);
store.clear((error) => error);
store.length((error, count) => expect<number | undefined>(count));
store.all((error, sessions) => sessions);
store.ids((error, ids) => expect<string[] | undefined>(ids));

expect<SessionData | null | undefined>(await promisify(store.get).call(store, "id"));
await promisify(store.set).bind(store)("id", data);
await promisify(store.set.bind(store))("id", data);
await promisify(store.touch!).call(store, "id", data);
await promisify(store.touch!.bind(store))("id", data);
await promisify(store.destroy).call(store, "id");
await promisify(store.clear).call(store);
expect<number | undefined>(await promisify(store.length).call(store));
expect<object[] | undefined>(await promisify(store.all).call(store));
expect<string[] | undefined>(await promisify(store.ids).call(store));
await promisify(fastifyStore(new Client()).set)("id", data);

const forward = (...all: Parameters<typeof store.set>) => store.set(...all);
forward("id", data, () => {});
store.set.call(store, "id", data, () => {});

expect<Promise<SessionData | null>>(store.get("id"));
expect<Promise<void>[]>([store.set("id", data), store.touch("id", data), store.destroy("id"), store.clear()]);
expect<[number, object[], string[]]>([await store.length(), await store.all(), await store.ids()]);

class Visitor {
  name = "ada";
  call = 1;
}
await store.set("id", {});
await store.set("id", { user: "ada", name: "Ada", length: 1, apply: true });
await store.touch("id", { cookie: { maxAge: 1 } });
await store.set("id", new Visitor());
await store.set("id", data as object);
await store.set("id", data as Partial<SessionData>);
await store.set("id", {} as Record<PropertyKey, unknown>);
expect(<T extends object>(one: T): Promise<void> => store.set("id", one));
expect<(id: string, one: object) => Promise<void>>(store.set);
// @ts-expect-error A session is an object.
await store.set("id", "ada");
