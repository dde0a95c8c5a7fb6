set(LINK pb_migration)
