import { cookies, headers } from "next/headers";
import { Client } from "tidemark";
import { nextSessions } from "tidemark/next";

// Next.js loads this module once for pages and once for route handlers. This way they share their connections.
const shared = globalThis as { db?: Client };
export const db = (shared.db ??= new Client());

export const { page, action, route } = nextSessions({ cookies, headers }, { secret: process.env.COOKIE_SECRET! });
