set(LINK pb_webhooks)
