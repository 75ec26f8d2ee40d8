// Signed-in users get another page at the URL of the static home page.
export default {
  rewrites: () => ({
    beforeFiles: [{ source: '/', has: [{ type: 'cookie', key: 'session' }], destination: '/account' }],
  }),
};
