export type ActivityPage = never;
