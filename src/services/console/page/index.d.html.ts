/** The whole page, put together by scripts/bundle.js. */
declare const page: string
export default page
