set(LINK pb_report)
